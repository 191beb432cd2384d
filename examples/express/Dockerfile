# The image of both programs. docs/start/node.md copies qvt's tarballs into the folder vendor, and installs them.
FROM node:26-slim
WORKDIR /app
COPY vendor vendor
COPY package*.json ./
RUN npm ci
# That folder has qvtctl.
ENV PATH=/app/node_modules/.bin:$PATH
COPY *.js ./
USER nobody
