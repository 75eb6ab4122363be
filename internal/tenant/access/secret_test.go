package access

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"
)

// No error and no log may have the word hush.
const fileSecret = SecretPrefix + "hush0123456789abcdef"

func save(t testing.TB, dir, name, content string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// savedForms returns a text as editors and shells save it.
func savedForms(t *testing.T, text string) []string {
	t.Helper()
	windows := strings.ReplaceAll(text+"\n", "\n", "\r\n")
	powerShell, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(windows)
	require.NoError(t, err)
	return []string{text, text + "\n", "\n" + text + "  \n\n", windows, "\ufeff" + windows, powerShell}
}

func TestASecretIsReadHoweverItIsSaved(t *testing.T) {
	for _, content := range savedForms(t, fileSecret) {
		got, err := ReadSecret(save(t, t.TempDir(), "token", content))
		require.NoError(t, err, "%q", content)
		require.Equal(t, fileSecret, got)
	}
}

func TestAnInvalidSecretIsRejectedAndNotQuoted(t *testing.T) {
	for _, c := range []struct{ content, says string }{
		{"\n", "is empty"},
		{"# for Grafana\n" + fileSecret, "several lines"},
		{fileSecret + "\n" + fileSecret, "several lines"},
		{base64.StdEncoding.EncodeToString([]byte(fileSecret)), "base64"},
		{`"` + fileSecret + `"`, "must begin with qrt_"},
		{"Bearer " + fileSecret, "must begin with qrt_"},
		{"QUORATE_TOKEN=" + fileSecret, "must begin with qrt_"},
		{fileSecret + " # Grafana", "character 25"},
		{fileSecret + `\n`, "character 25"},
		{fileSecret + "\u200b", "character 25"},
		{fileSecret[:len(fileSecret)-1], "at least 20"},
		{fileSecret + strings.Repeat("a", maxFileBytes), "more than"},
	} {
		_, err := ReadSecret(save(t, t.TempDir(), "hush", c.content))
		require.ErrorContains(t, err, c.says)
		require.NotContains(t, err.Error(), "hush")
	}
}
