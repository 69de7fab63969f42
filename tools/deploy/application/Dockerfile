# The image of an application. Copy this file and Dockerfile.dockerignore into its project.
FROM node:24-trixie-slim
# RocksDB needs libatomic.
RUN apt-get update && apt-get install --yes --no-install-recommends libatomic1 && rm -rf /var/lib/apt/lists/*
RUN install --directory --owner 1000 --group 1000 --mode 0700 /var/lib/app /mnt/backups
WORKDIR /app
COPY package.json package-lock.json dkv-*.tgz ./
RUN npm ci --omit=dev --no-audit --no-fund && npm cache clean --force
COPY . .
USER 1000:1000
ENV DKV_DATA_DIR=/var/lib/app/data
VOLUME /var/lib/app
EXPOSE 2380 3380 8080
CMD ["node", "main.ts"]
