package intake_test

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/remote/intake"
	"github.com/quorate/quorate/remote/otlp"
)

func TestProtocol51AFirstDeltaThatMeetsTheSwitchToIdentitiesIsSentAgain(t *testing.T) {
	e, naming := new(otlpEndpoint), otlp.Naming{IdentitiesFrom: otlp.Never}
	h := intake.NewOTLP(intake.OTLPConfig{
		MaxWireBytes: 1 << 20, MaxDecodedBytes: 1 << 20,
		Naming: func(context.Context, string) (otlp.Naming, error) { return naming, nil },
		AdmitDeltas: func(context.Context, string) error {
			naming.IdentitiesFrom = testTime
			return nil
		},
	}, e)
	const body = `{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":"m","sum":{"aggregationTemporality":1,
		"dataPoints":[{"timeUnixNano":"1700000000000000000","asInt":"1"}]}}]}]}]}`
	for _, want := range []int{http.StatusServiceUnavailable, http.StatusOK} {
		status, text := post(t, h, "/", strings.NewReader(body), "Content-Type", "application/json")
		require.Equal(t, want, status, text)
	}
}
