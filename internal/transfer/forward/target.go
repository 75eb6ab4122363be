package forward

import (
	"errors"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"strings"

	remoteapi "github.com/prometheus/client_golang/exp/api/remote"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/config"
	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate"
)

// defaultSamplesPerSend is larger than Prometheus' default, since a forwarder sends one request
// for a set at a time.
const defaultSamplesPerSend = 5000

// ParseTarget reads where and how a forwarder sends, in the form of an entry of Prometheus'
// remote_write. The error is of kind Invalid.
func ParseTarget(text string) (*config.RemoteWriteConfig, error) {
	text = strings.TrimPrefix(text, "\ufeff")
	decoder := yaml.NewDecoder(strings.NewReader(text))
	decoder.KnownFields(true)
	var c config.RemoteWriteConfig
	err := decoder.Decode(&c)
	if errors.Is(err, io.EOF) {
		err = errors.New("it is empty")
	}
	if err == nil {
		err = check(&c)
	}
	if err == nil {
		c.QueueConfig.MaxSamplesPerSend, err = samplesPerSend(text)
	}
	if err != nil {
		return nil, quorate.Errorf(quorate.Invalid, "the forwarder is no valid entry of Prometheus' remote_write: %w", err)
	}
	return &c, nil
}

// samplesPerSend reads max_samples_per_send. Prometheus' decoder does not tell its default from a
// value in the text.
func samplesPerSend(text string) (int, error) {
	var given struct {
		Queue config.QueueConfig `yaml:"queue_config"`
	}
	if err := yaml.Unmarshal([]byte(text), &given); err != nil || given.Queue.MaxSamplesPerSend <= 0 {
		return defaultSamplesPerSend, err
	}
	return given.Queue.MaxSamplesPerSend, nil
}

// hasPort reports whether a URL's port is one. It may be empty.
func hasPort(text string) bool {
	port, err := strconv.ParseUint(text, 10, 16)
	return text == "" || err == nil && port > 0
}

func check(c *config.RemoteWriteConfig) error {
	switch {
	case c.URL == nil: // an empty document
		return errors.New("url is missing")
	case !hasPort(c.URL.Port()):
		return fmt.Errorf("url has the port %s, which is not one from 1 to 65535", c.URL.Port())
	case c.URL.Host == "" || c.URL.Scheme != "http" && c.URL.Scheme != "https":
		return errors.New("url is not of the form http://host/path")
	case c.ProtobufMessage != remoteapi.WriteV1MessageType:
		return fmt.Errorf("protobuf_message is %q, only %q is supported", c.ProtobufMessage, remoteapi.WriteV1MessageType)
	}
	return c.Validate(model.UTF8Validation)
}

// Endpoint returns the URL of a forwarder without its user and parameters, which may be secrets.
func Endpoint(text string) string {
	c, err := ParseTarget(text)
	if err != nil {
		return "" // a later version has written it
	}
	return withoutSecrets(c.URL.URL)
}

func withoutSecrets(u *url.URL) string {
	return (&url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}).String()
}
