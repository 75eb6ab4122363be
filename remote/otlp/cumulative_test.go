package otlp

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProtocol51OnlyTheStartsOfAnSDKAreExact(t *testing.T) {
	const (
		service        = "service.name=web host.name=h"
		whole, precise = testTime - 60_000*millisecond, testTime - 60_123*millisecond
		contrib        = "github.com/open-telemetry/opentelemetry-collector-contrib/"
	)
	for name, c := range map[string]struct {
		resource, scope string
		start           uint64
		slack           int64
	}{
		"an SDK":              {service, "io.opentelemetry.runtime", precise, 0},
		"no service":          {"host.name=h", "", precise, receiverSlack},
		"a boot time":         {service, "", whole, receiverSlack},
		"a receiver":          {service, contrib + "receiver/redisreceiver", precise, receiverSlack},
		"an older receiver":   {service, "otelcol/redisreceiver", precise, receiverSlack},
		"another of its kind": {service, contrib + "connector/countconnector", precise, 0},
	} {
		metric := metricOf("m", sum, cumulativeTemporality, numberPoint(fixed(2, c.start)))
		body := requestOf(attributesOf(1, c.resource), message(1, message(1, c.scope)), metric)
		r, err := NewTranslator(Settings{}, 0).Parse([]byte(body), allowAll())
		require.NoError(t, err, name)
		require.True(t, r.Next(), name)
		r.Emit(&translation{metadata: map[[4]string]bool{}})
		point, ok := r.CumulativePoint(0)
		r.Close()
		require.True(t, ok, name)
		require.Equal(t, c.slack, point.Slack, name)
	}
}
