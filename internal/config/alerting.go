package config

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	commonconfig "github.com/prometheus/common/config"
	"github.com/prometheus/common/model"
	upstream "github.com/prometheus/prometheus/config"
	"github.com/prometheus/prometheus/discovery"
	_ "github.com/prometheus/prometheus/discovery/dns"  // registers dns_sd_configs
	_ "github.com/prometheus/prometheus/discovery/file" // registers file_sd_configs
	yamlv2 "go.yaml.in/yaml/v2"
)

// sectionValue is a section of Prometheus' configuration, as YAML. It may have secrets.
type sectionValue struct{ textValue }

// Alertmanagers returns the section alerting, with one more entry for each URL of
// ruler.alertmanager_url. The error has no secrets.
func (c *Config) Alertmanagers() (upstream.AlertingConfig, error) {
	alerting, err := parseAlerting(c.Alerting)
	if err = cmp.Or(err, listOf(checkURL)(c.Ruler.AlertmanagerURL)); err != nil {
		return alerting, err
	}
	for _, text := range Split(c.Ruler.AlertmanagerURL) {
		u, _ := url.Parse(text) // listOf(checkURL) has parsed it
		entry := upstream.DefaultAlertmanagerConfig
		entry.Scheme, entry.PathPrefix = u.Scheme, u.Path
		entry.ServiceDiscoveryConfigs = discovery.Configs{discovery.StaticConfig{{Targets: []model.LabelSet{{model.AddressLabel: model.LabelValue(u.Host)}}}}}
		if u.User != nil {
			password, _ := u.User.Password()
			entry.HTTPClientConfig.BasicAuth = &commonconfig.BasicAuth{Username: u.User.Username(), Password: commonconfig.Secret(password)}
		}
		alerting.AlertmanagerConfigs = append(alerting.AlertmanagerConfigs, &entry)
	}
	return alerting, nil
}

func checkAlerting(text string) error {
	_, err := parseAlerting(text)
	return err
}

func parseAlerting(text string) (alerting upstream.AlertingConfig, err error) {
	if err := yamlv2.UnmarshalStrict([]byte(text), &alerting); err != nil {
		return alerting, reworded(err)
	}
	for i, entry := range alerting.AlertmanagerConfigs {
		if err := checkAlertmanager(entry); err != nil {
			return alerting, fmt.Errorf("entry %d of alertmanagers %w", i+1, err)
		}
	}
	return alerting, alerting.Validate(model.UTF8Validation)
}

// checkAlertmanager rejects what Prometheus reads, but cannot send alerts with.
func checkAlertmanager(entry *upstream.AlertmanagerConfig) error {
	switch {
	case entry == nil:
		return errors.New("is empty")
	case !strings.EqualFold(entry.Scheme, "http") && !strings.EqualFold(entry.Scheme, "https"):
		return errors.New("has another scheme than http or https")
	case entry.Timeout <= 0:
		return errors.New("needs a timeout above 0")
	case entry.APIVersion != upstream.AlertmanagerAPIVersionV2:
		return errors.New("has an empty api_version; write v2")
	}
	for _, source := range entry.ServiceDiscoveryConfigs {
		static, _ := source.(discovery.StaticConfig)
		for _, group := range static {
			if slices.ContainsFunc(group.Targets, func(t model.LabelSet) bool { return strings.Contains(string(t[model.AddressLabel]), "@") }) {
				return errors.New("has a target with a user; write host:port, and use basic_auth")
			}
		}
	}
	return nil
}

// rewordings apply to the errors of Prometheus' parser, in order. These quote input, which may be a
// misplaced secret. They also name Go's types, and lines that are not those of the file.
var rewordings = []struct {
	from *regexp.Regexp
	to   string
}{
	{regexp.MustCompile("(?s) `.*`"), ""},
	{regexp.MustCompile(`^line \d+: `), ""},
	{regexp.MustCompile(`^parse ".*`), "a URL is invalid"},
	{regexp.MustCompile(`".*@`), `"xxxxx@`},
	{regexp.MustCompile(`^field (\w+_sd_configs) not found.*`), "$1 is not supported; use static_configs, dns_sd_configs or file_sd_configs"},
	{regexp.MustCompile(`^field (\w+) not found.*`), "$1 is no field of Prometheus in this place"},
	{regexp.MustCompile(`(?s)^field (\w*).* not found.*`), "the field that begins with \"$1\" is unknown; write `name: value`"},
}

func reworded(err error) error {
	text := err.Error()
	if several, ok := errors.AsType[*yamlv2.TypeError](err); ok {
		text = several.Errors[0]
	}
	for _, r := range rewordings {
		text = r.from.ReplaceAllString(text, r.to)
	}
	return errors.New(text)
}

func checkTenantLabel(name string) error {
	// Alertmanagers before 0.27 reject alerts with other names.
	if name != "" && (!model.LegacyValidation.IsValidLabelName(name) || strings.HasPrefix(name, model.ReservedLabelPrefix) || name == model.AlertNameLabel) {
		return fmt.Errorf("%q cannot carry the tenant; use letters, digits and _, with no digit or __ first, and not alertname", name)
	}
	return nil
}
