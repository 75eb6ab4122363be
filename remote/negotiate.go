package remote

import (
	"mime"
	"net/http"
	"strings"

	"github.com/quorate/quorate"
)

const protobufType = "application/x-protobuf"

// negotiate determines the protocol version of a request from its headers. Its error is
// of kind Unsupported. Without a Content-Type the version is RW 1.0, and without a
// Content-Encoding the body is snappy, as in Prometheus' own receiver.
func negotiate(header http.Header) (version, error) {
	v, err := messageVersion(header.Get("Content-Type"))
	if err != nil {
		return versionNone, err
	}
	switch encodings := header.Values("Content-Encoding"); {
	case len(encodings) == 0 || len(encodings) == 1 && encodings[0] == "":
	case len(encodings) == 1 && (strings.EqualFold(encodings[0], "snappy") || strings.EqualFold(encodings[0], "zstd")):
	default:
		return versionNone, quorate.Errorf(quorate.Unsupported, "Content-Encoding is %s; only snappy and zstd are supported", quoteShort([]byte(strings.Join(encodings, ", "))))
	}
	return v, nil
}

func messageVersion(contentType string) (version, error) {
	switch contentType { // exactly what senders write
	case "", protobufType, protobufType + ";proto=prometheus.WriteRequest":
		return version1, nil
	case protobufType + ";proto=io.prometheus.write.v2.Request":
		return version2, nil
	}
	media, parameters, err := mime.ParseMediaType(contentType)
	if err != nil || media != protobufType {
		return versionNone, quorate.Errorf(quorate.Unsupported, "Content-Type is %s; only %s is supported", quoteShort([]byte(contentType)), protobufType)
	}
	switch proto, given := parameters["proto"]; {
	case !given, proto == version1.messageName():
		return version1, nil
	case proto == version2.messageName():
		return version2, nil
	default:
		return versionNone, quorate.Errorf(quorate.Unsupported, "Content-Type asks for the message %s; supported are %s and %s",
			quoteShort([]byte(proto)), version1.messageName(), version2.messageName())
	}
}
