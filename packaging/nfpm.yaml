# The deb and the rpm. tools/packages/build.sh sets the variables, and has tools/manual write bin/manual.
name: quorate
arch: ${ARCH}
platform: linux
version: ${VERSION}
section: database
maintainer: The Quorate authors
description: |
  Storage for Prometheus
  Quorate stores the samples that Prometheus sends by remote write, on one node or
  replicated in a cluster, and answers PromQL queries over them.
license: Apache-2.0
rpm:
  summary: Storage for Prometheus
  group: Applications/Databases
  buildhost: localhost
contents:
  - src: ${FILES}/quorate
    dst: /usr/bin/quorate
    expand: true
  - src: packaging/quorate.service
    dst: /usr/lib/systemd/system/quorate.service
  - src: packaging/sysusers.conf
    dst: /usr/lib/sysusers.d/quorate.conf
  - src: packaging/quorate.yml
    dst: /etc/quorate/quorate.yml
    type: config|noreplace
  - src: bin/manual
    dst: /usr/share/doc/quorate
    type: tree
  # Not beside the docs, which minimal systems leave out.
  - src: alerts
    dst: /usr/share/quorate/alerts
    type: tree
  - src: dashboards/*.json
    dst: /usr/share/quorate/dashboards/
  - src: dashboards/provisioning
    dst: /usr/share/quorate/dashboards/provisioning
    type: tree
  - src: LICENSE
    dst: /usr/share/doc/quorate/copyright
  - src: ${FILES}/licenses.txt
    dst: /usr/share/doc/quorate/licenses.txt
    expand: true
scripts:
  postinstall: packaging/postinstall.sh
  preremove: packaging/preremove.sh
  postremove: packaging/postremove.sh
