package lint

import (
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const metricPrefix = "quorate_"

var (
	metricName = regexp.MustCompile(`^` + metricPrefix + `\w*$`)
	// metricReaders matches the files that name metrics only to query them.
	metricReaders = regexp.MustCompile(`^(benchmarks|dashboards|tools|internal/testing)/`)
	// metricConstructor matches the functions of client_golang and the methods of instruments.Set.
	metricConstructor = regexp.MustCompile(`^(?:New)?(Counter|Gauge|Histogram|Summary|Flag|Desc)(Vec|Func)?$`)
)

type metric struct {
	name, kind, help string
	labels           []string
}

// declaredMetrics returns the server's metrics, sorted by name. It reads the source, because a running
// server shows many metrics only with a feature or after an event. So that none is overlooked, a
// metric's name outside of a declaration that it understands is a problem.
func declaredMetrics(t *Tree) (metrics []metric, problems []Problem) {
	for _, f := range t.Go {
		if f.Test || metricReaders.MatchString(f.Path) {
			continue
		}
		reject := func(name ast.Expr) {
			problems = append(problems, Problem{Path: f.Path, Line: t.line(name.Pos()),
				What: strconv.Quote(stringOf(name)) + " cannot be documented; give the metric's constructor the whole name, the help and the labels as literals"})
		}
		ast.Inspect(f.Syntax, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.CallExpr:
				if m, ok := parseMetric(n); ok {
					metrics = append(metrics, m)
					return false
				}
			case *ast.BasicLit:
				if metricName.MatchString(stringOf(n)) {
					reject(n)
				}
			case *ast.KeyValueExpr:
				if isIdentifier(n.Key, "Namespace") && stringOf(n.Value)+"_" == metricPrefix {
					reject(n.Value)
				}
			}
			return true
		})
	}
	slices.SortFunc(metrics, func(a, b metric) int { return strings.Compare(a.name, b.name) })
	return metrics, problems
}

// parseMetric returns the metric that a call declares, if all its parts are literals.
func parseMetric(call *ast.CallExpr) (m metric, ok bool) {
	function, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || len(call.Args) == 0 {
		return m, false
	}
	match := metricConstructor.FindStringSubmatch(function.Sel.Name)
	if match == nil {
		return m, false
	}
	m.kind = strings.ToLower(match[1])
	var rest []ast.Expr
	if options, ok := call.Args[0].(*ast.CompositeLit); ok {
		m.name, m.help, rest = stringOf(fieldOf(options, "Name")), stringOf(fieldOf(options, "Help")), call.Args[1:]
		m.labels = labelNames(fieldOf(options, "ConstLabels"))
	} else if len(call.Args) >= 2 {
		m.name, m.help, rest = stringOf(call.Args[0]), stringOf(call.Args[1]), call.Args[2:]
	}
	if match[2] == "Vec" || m.kind == "desc" {
		m.labels = append(m.labels, labelNames(rest...)...)
	}
	switch {
	// A Desc has no type. The tests of internal/node check that exactly the counters end in _total.
	case m.kind == "desc" && strings.HasSuffix(m.name, "_total"):
		m.kind = "counter"
	case m.kind == "desc" || m.kind == "flag":
		m.kind = "gauge"
	}
	return m, metricName.MatchString(m.name) && m.help != "" && !slices.Contains(m.labels, "")
}

// labelNames returns the names in strings, slices and keys of maps, and "" for what is not a literal.
func labelNames(expressions ...ast.Expr) (names []string) {
	for _, e := range expressions {
		switch e := e.(type) {
		case nil:
		case *ast.CompositeLit:
			names = append(names, labelNames(e.Elts...)...)
		case *ast.KeyValueExpr:
			names = append(names, stringOf(e.Key))
		default:
			if !isIdentifier(e, "nil") {
				names = append(names, stringOf(e))
			}
		}
	}
	return names
}

// fieldOf returns the value of a field in a struct literal, or nil.
func fieldOf(literal *ast.CompositeLit, name string) ast.Expr {
	for _, e := range literal.Elts {
		if field, ok := e.(*ast.KeyValueExpr); ok && isIdentifier(field.Key, name) {
			return field.Value
		}
	}
	return nil
}

func isIdentifier(e ast.Expr, name string) bool {
	identifier, ok := e.(*ast.Ident)
	return ok && identifier.Name == name
}

// stringOf returns the value of a string literal, and "" for anything else.
func stringOf(e ast.Expr) string {
	literal, ok := e.(*ast.BasicLit)
	if !ok || literal.Kind != token.STRING {
		return ""
	}
	value, _ := strconv.Unquote(literal.Value) // the parser has accepted it
	return value
}
