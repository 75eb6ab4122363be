package shelltext

import "testing"

func TestLineQuotesWhatAShellWouldRead(t *testing.T) {
	got := Line("/bin/quorate", "--node.name=node-2", "--data.dir=my data/it's", "", "$a")
	if want := `/bin/quorate --node.name=node-2 '--data.dir=my data/it'\''s' '' '$a'`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
