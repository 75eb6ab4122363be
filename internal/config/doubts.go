package config

import "strings"

// Doubts lists the retentions that probably have the wrong unit, each with its line or flag. They are
// no errors, since they shorten nothing; see DoubtRetention.
func (c *Config) Doubts() []string {
	return strings.FieldsFunc(c.doubts, func(r rune) bool { return r == '\n' })
}

func (l *loader) noteDoubt(from, path string, err error) {
	doubt := &Error{Origin: from, Setting: path, Err: err}
	l.config.doubts += doubt.Error() + "\n"
}
