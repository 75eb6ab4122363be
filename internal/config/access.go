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
		{"access.required", "Requires a token, a user with a password, or a client certificate that a token names, for every request to `http.listen` except probes ([access.md](access.md)). While this is false, requests without any of them are served, unless `http.web_config_file` has users. With `access.tokens_file`, the default is true.",
			live{boolValue{&a.Required}}},
		{"access.tokens_file", "A YAML file that declares [tokens](access.md#tokens-from-a-file), such as a mounted Secret. Each node follows changes of its own file, so give all nodes the same one.",
			live{textValue{&a.TokensFile, "path", "a path, or empty", func(string) error { return nil }}}},
	}
}

// defaultAccess requires credentials if there is a tokens file, unless access.required is given.
func (l *loader) defaultAccess() {
	if _, given := l.origins["access.required"]; !given && l.config.Access.TokensFile != "" {
		l.config.Access.Required = true
	}
}
