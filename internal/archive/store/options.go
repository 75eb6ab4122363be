package store

import (
	"fmt"
	"os"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v2" // as the library's types expect
)

// options are the fields of an options file.
type options map[any]any

// signature matches the secret part of an Azure URL with a shared access signature.
var signature = regexp.MustCompile(`sig=[^&\s"]+`)

// yamlValue matches where the YAML library repeats the start of a value.
var yamlValue = regexp.MustCompile("`[^`]*`|'[^']*'")

// readOptions reads a bucket file of Thanos, or only its part config.
func readOptions(file string) (options, error) {
	if file == "" {
		return options{}, nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("options file: %v", err) //nolint:errorlint // fs.ErrNotExist is for objects
	}
	var all map[any]any
	if err := yaml.Unmarshal(text, &all); err != nil {
		return nil, fmt.Errorf("options file %s: %s", file, yamlValue.ReplaceAllString(err.Error(), "a value"))
	}
	if prefix, _ := all["prefix"].(string); prefix != "" {
		return nil, fmt.Errorf("options file %s has the prefix %q; make it the path of the URL", file, prefix)
	}
	if config, whole := all["config"].(map[any]any); whole {
		return config, nil
	}
	return all, nil
}

// decode sets the fields of a library's configuration. It rejects unknown ones.
func (o options) decode(config any) error {
	text, err := yaml.Marshal(o)
	if err == nil {
		err = yaml.UnmarshalStrict(text, config)
	}
	if err != nil { // its line numbers are not those of the file
		text := regexp.MustCompile(`yaml: unmarshal errors:\s*|line \d+: | in type \S+`).ReplaceAllString(err.Error(), "")
		return fmt.Errorf("%s", yamlValue.ReplaceAllString(text, "a value"))
	}
	return nil
}

// secrets returns the values that no message may have.
func (o options) secrets() (list []string) {
	for _, name := range []string{"access_key", "secret_key", "session_token", "storage_account_key", "storage_connection_string", "client_secret"} {
		value := strings.TrimSpace(fmt.Sprint(o[name]))
		if o[name] != nil && len(value) >= 4 { // a shorter one would be found in any text
			list = append(list, value)
		}
	}
	return list
}
