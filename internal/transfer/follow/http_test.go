package follow

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

func TestALongStreamIsCountedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*countEvery+countEvery/2)
		defer cancel()
		w, counted := httptest.NewRecorder(), 0
		s := &stream{w: w, control: http.NewResponseController(w), recheck: func() error { return nil }}
		require.NoError(t, s.repeat(ctx, func() { counted++ }))
		require.Equal(t, 3, counted)
	})
}
