# An image with the server and no shell. `make release` makes its build context:
#
#	docker build -t quorate:0.7.0 bin/packages/container
#
# tools/packages/image makes the same image without Docker. Change both together.
FROM scratch
LABEL org.opencontainers.image.title=Quorate \
      org.opencontainers.image.version=0.7.0 \
      org.opencontainers.image.licenses=Apache-2.0
# Only BuildKit sets it. With Docker's older builder on Arm, add --build-arg TARGETARCH=arm64.
ARG TARGETARCH
COPY ${TARGETARCH:-amd64}/quorate /usr/bin/quorate
COPY quorate.yml /etc/quorate/quorate.yml
COPY LICENSE licenses.txt /licenses/
# Forwarders, notifications and imports check HTTPS servers against these.
COPY ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
# quorate import converts text files here.
COPY --chown=65532:65532 data /tmp
# An empty directory, so that a new volume belongs to the server's user.
COPY --chown=65532:65532 data /var/lib/quorate
ENV PATH=/usr/bin
USER 65532:65532
VOLUME /var/lib/quorate
EXPOSE 9240 9241
HEALTHCHECK --start-period=1m CMD ["quorate", "ctl", "ready"]
ENTRYPOINT ["quorate"]
CMD ["--config.file=/etc/quorate/quorate.yml"]
