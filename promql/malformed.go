package promql

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// dropMalformed gives a read a URL without its malformed parameters, as Prometheus ignores them, and
// reports whether there were any. It leaves those that may narrow the read, and all of a deletion, so
// that queryOf rejects the request.
func dropMalformed(r *http.Request) bool {
	if !isMalformed(r.URL.RawQuery) || strings.Contains(r.URL.Path, "/admin/") {
		return false
	}
	pairs := strings.Split(r.URL.RawQuery, "&")
	kept := slices.DeleteFunc(pairs, func(pair string) bool { return isMalformed(pair) && !mayNarrow(pair) })
	cleaned := *r.URL
	cleaned.RawQuery = strings.Join(kept, "&")
	r.URL = &cleaned
	return len(kept) < len(pairs)
}

// isMalformed reports whether url.ParseQuery rejects the characters of a query, or of a part of it.
func isMalformed(query string) bool {
	_, err := url.QueryUnescape(query)
	return err != nil || strings.Contains(query, ";")
}

// mayNarrow reports whether a malformed pair names a parameter that selects series or times. Its
// sender may have meant a semicolon to separate parameters.
func mayNarrow(pair string) bool {
	narrowing := []string{"extra_", "match", "query", "metric", "start", "end", "time", "limit", consistencyParameter}
	for part := range strings.SplitSeq(pair, ";") {
		name, _, _ := strings.Cut(part, "=")
		if plain, err := url.QueryUnescape(name); err == nil {
			name = plain
		}
		if slices.ContainsFunc(narrowing, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
			return true
		}
	}
	return false
}
