package store

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v2" // as Thanos' types expect
)

var (
	// yamlValue matches where the YAML library repeats the start of a value.
	yamlValue = regexp.MustCompile("`[^`]*`|'[^']*'")
	// yamlField matches an unknown field. If no space follows its colon, its name includes the value.
	yamlField = regexp.MustCompile(`field ([\w.-]*).* not found`)
	// yamlNoise matches what says nothing about the file.
	yamlNoise = regexp.MustCompile(`yaml: unmarshal errors:\s*| in type .*`)
)

// readOptions sets the fields of a configuration from a bucket file of Thanos, or from only its part
// config. It rejects whatever it would have to ignore: a lost endpoint means another store.
func readOptions[C any](file, kind string, config *C) error {
	if file == "" {
		return nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	text, _ = withoutRepeats(text)
	var fields map[string]any
	if err := decodeOne(text, &fields, false); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	whole := struct {
		Type, Prefix string
		Config       *C
	}{Type: kind, Config: config}
	// The text is decoded again, because the map has numbers where keys consist of digits.
	if _, nested := fields["config"]; nested {
		err = decodeOne(text, &whole, true)
	} else if len(fields) > 0 {
		err = decodeOne(text, config, true)
	}
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", file, err)
	case whole.Config == nil:
		return fmt.Errorf("%s has nothing below config", file)
	case whole.Prefix != "":
		return fmt.Errorf("%s has the prefix %q; make it the path of the URL", file, whole.Prefix)
	case !strings.EqualFold(whole.Type, kind):
		return fmt.Errorf("%s has the type %q, but the URL needs %s", file, whole.Type, kind)
	}
	return nil
}

// decodeOne rejects further documents and, if it is strict, unknown fields. Its errors have no values.
func decodeOne(text []byte, into any, strict bool) error {
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.SetStrict(strict)
	err := decoder.Decode(into)
	for err == nil {
		var next any
		if err = decoder.Decode(&next); next != nil {
			return errors.New("it has more than one YAML document")
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	message := yamlField.ReplaceAllString(yamlNoise.ReplaceAllString(err.Error(), ""), "field $1 is unknown, or wrongly indented")
	return errors.New(yamlValue.ReplaceAllString(message, "a value"))
}
