package config

import "testing"

func TestATokensFileRequiresCredentialsByDefault(t *testing.T) {
	for text, want := range map[string]bool{
		"access: {tokens_file: t.yml}\nhttp: {listen: ':9240'}": true,
		"access: {tokens_file: t.yml, required: false}":         false,
		"access: {create_tokens: true}":                         true,
		"access: {tokens_file: ''}":                             false,
	} {
		if c, err := Load(write(t, text)); err != nil || c.Access.Required != want {
			t.Errorf("%s: access.required is %v, %v", text, c.Access.Required, err)
		}
	}
}

func TestCreatedTokensNeverReplaceATokensFile(t *testing.T) {
	if _, err := Load(write(t, "access: {create_tokens: true, tokens_file: t.yml}")); err == nil {
		t.Error("both settings are accepted")
	}
}
