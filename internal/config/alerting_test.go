package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestTheAlertingSectionOfPrometheusIsRead(t *testing.T) {
	c, err := Load(write(t, `
ruler: {alertmanager_url: "https://me:hunter2@third:9093/am"}
alerting:
  alert_relabel_configs: [{action: labeldrop, regex: replica}]
  alertmanagers:
  - &first
    scheme: https
    authorization: {credentials: hunter2}
    dns_sd_configs: [{names: [_web._tcp.alertmanager.test]}]
  - <<: *first
    file_sd_configs: [{files: [more.yml]}]
`))
	if err != nil {
		t.Fatal(err)
	}
	alerting, err := c.Alertmanagers()
	entries := alerting.AlertmanagerConfigs
	if err != nil || len(entries) != 3 || len(alerting.AlertRelabelConfigs) != 1 {
		t.Fatalf("read %+v, %v", alerting, err)
	}
	if e := entries[1]; len(e.ServiceDiscoveryConfigs) != 2 || e.HTTPClientConfig.Authorization.Credentials != "hunter2" {
		t.Errorf("the second entry is %+v", e)
	}
	if e := entries[2]; e.Scheme != "https" || e.PathPrefix != "/am" || e.HTTPClientConfig.BasicAuth.Password != "hunter2" {
		t.Errorf("the URL has become %+v", e)
	}
	if changes := Changes(Default(), c); len(changes) != 2 || strings.Contains(fmt.Sprint(changes), "hunter2") {
		t.Errorf("the changes are %v", changes)
	}
	if c, err := Load(write(t, "alerting:\n  # alertmanagers: []\n")); err != nil || c != Default() {
		t.Errorf("an empty section gives %q, %v", c.Alerting, err)
	}
}

func TestInvalidAlertingIsRejectedWithoutItsSecrets(t *testing.T) {
	for entry, want := range map[string]string{
		`{kubernetes_sd_configs: [{role: pod}]}`: "kubernetes_sd_configs is not supported; use static_configs",
		`{sheme: https}`:                         "sheme is no field",
		`{scheme: ftp}`:                          "another scheme",
		`{timeout: 0s}`:                          "timeout above 0",
		`{api_version: v1}`:                      "api version",
		`{api_version: null}`:                    "api_version",
		`null`:                                   "entry 1 of alertmanagers is empty",
		`hunter2`:                                "AlertmanagerConfig",
		`{static_configs: [null]}`:               "empty or null",
		`{relabel_configs: [{action: hashmod}]}`: "modulus",
		`{authorization: hunter2}`:               "Authorization",
		`{basic_auth: {password:hunter2}}`:       `begins with "password"`,
		`{basic_auth: {password: hunter2, password_file: f}}`:     "at most one of",
		`{proxy_url: "http://me:hunter2/x@proxy"}`:                "a URL is invalid",
		`{static_configs: [{targets: ["http://me:hunter2@am"]}]}`: `@am" is not a valid hostname`,
		`{static_configs: [{targets: ["me:hunter2@am"]}]}`:        "use basic_auth",
	} {
		_, err := Load(write(t, "\nalerting: {alertmanagers: ["+entry+"]}"))
		if text := fmt.Sprint(err); !strings.Contains(text, "quorate.yml:2: alerting: ") || !strings.Contains(text, want) || strings.Contains(text, "hunter2") {
			t.Errorf("%s: %v; want %q", entry, err, want)
		}
	}
}

func TestTheTenantLabelIsAnOrdinaryLabel(t *testing.T) {
	for name, valid := range map[string]bool{"tenant": true, "alertname": false, "__tenant__": false, "org id": false} {
		if _, err := Load(write(t, "ruler: {tenant_label: "+name+"}")); (err == nil) != valid {
			t.Errorf("%s: %v", name, err)
		}
	}
}
