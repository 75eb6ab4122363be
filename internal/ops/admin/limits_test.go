package admin

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/metasvc"
)

func TestAStoredLimitThatNoLongerExistsIsNotListed(t *testing.T) {
	stored := []metasvc.Override{{Name: "ingestion_rate", Value: "5"}, {Name: "service_overload_status_code_on_rate_limit_enabled", Value: "false"}}
	require.Equal(t, []Limit{{"ingestion_rate", json.RawMessage("5"), ofTenant}}, listLimits(new(metasvc.Map), stored))
}
