package config

// Access configures who may use the public listener.
type Access struct {
	// Required refuses senders without a token, a password or a named certificate.
	Required bool
	// TokensFile declares tokens; empty means that there is none.
	TokensFile string
}

func accessSettings(a *Access) []setting {
	return []setting{
		{"access.required", "[Rejects unknown senders](access.md#requiring-tokens). With `access.tokens_file`, the default is true.",
			live{boolValue{&a.Required}}},
		{"access.tokens_file", "Declares [tokens](access.md#tokens-from-a-file).",
			live{textValue{&a.TokensFile, "path", "a path, or empty", func(string) error { return nil }}}},
	}
}

// defaultAccess requires credentials if there is a tokens file, unless access.required is given.
func (l *loader) defaultAccess() {
	if _, given := l.origins["access.required"]; !given && l.config.Access.TokensFile != "" {
		l.config.Access.Required = true
	}
}
