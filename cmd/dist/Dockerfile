# The image of 'make image'. It has no base image, so building it pulls nothing, and it has no shell.
FROM scratch
COPY root /
# There is no /etc/passwd. The name and the home come from these variables, so they also hold for another --user.
ENV PATH=/usr/local/bin USER=certbook HOME=/home/certbook CERTBOOK_RUN_DIR=/work/runs
# Only root can write here, so that a run does not begin with a log that would vanish with its container.
WORKDIR /work
USER 65532:65532
ENTRYPOINT ["certbook"]
CMD ["--help"]
