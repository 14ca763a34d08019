# The container image of Nightshift. docs/guides/deploy.md says how to run it.
FROM docker.io/library/node:26-slim AS packages
WORKDIR /app
COPY package.json package-lock.json .npmrc ./
RUN npm ci --omit=dev --omit=optional

FROM docker.io/library/node:26-slim
LABEL org.opencontainers.image.title=Nightshift \
      org.opencontainers.image.description="Maintenance jobs for OpenStack clouds" \
      org.opencontainers.image.licenses=Apache-2.0
# Compiled code is cached in the volume, because the root file system may be read-only.
ENV NODE_ENV=production XDG_CACHE_HOME=/var/lib/nightshift/cache
WORKDIR /app
COPY --from=packages /app/node_modules node_modules
COPY package.json CHANGELOG.md LICENSE ./
COPY config config
COPY docs docs
COPY jobs jobs
COPY src src
# Group 0 is for platforms that choose the user ID. /state is the stateDir of earlier images.
RUN ln -s /app/src/nightshift.js /usr/local/bin/nightshift \
    && install -d -o node -g 0 -m 770 /var/lib/nightshift /state
# The user `node`, by number so that Kubernetes can verify that it is not root.
USER 1000
VOLUME /var/lib/nightshift /state
EXPOSE 7460
HEALTHCHECK --interval=30s --timeout=20s --start-period=30s CMD ["nightshift", "health"]
ENTRYPOINT ["nightshift"]
CMD ["daemon"]
