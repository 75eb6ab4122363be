package counttext

import "testing"

func TestOnlyOneIsSingular(t *testing.T) {
	for n, want := range []string{"0 copies", "1 copy", "2 copies"} {
		if got := Of(n, "copy", "copies"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
