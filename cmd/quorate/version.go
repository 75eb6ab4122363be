package main

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/internal/base/version"
)

// archivedCommit is filled in by git archive (see .gitattributes), so that a source archive knows
// its commit without git.
const archivedCommit = "$Format:%H$"

// versionCommand prints the version.
type versionCommand struct{}

func (*versionCommand) run(_ context.Context, p process) error {
	_, err := fmt.Fprintln(p.stdout, versionLine())
	return err
}

// versionLine names the versions of Quorate and Go, and the commit if it is known.
func versionLine() string {
	line := "quorate " + version.Number + " " + runtime.Version()
	if commit := revision(); commit != "" {
		line += " (" + commit + ")"
	}
	return line
}

// revision returns the short hash of the binary's commit, or "" if that is unknown. It tells
// the builds between two releases apart.
func revision() string {
	commit, suffix := archivedCommit, ""
	for _, s := range buildInfo().Settings {
		switch {
		case s.Key == "vcs.revision":
			commit = s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			suffix = "+dirty"
		}
	}
	if strings.HasPrefix(commit, "$") {
		return ""
	}
	return fmt.Sprintf("%.12s%s", commit, suffix)
}

func buildInfo() *debug.BuildInfo {
	if info, ok := debug.ReadBuildInfo(); ok {
		return info
	}
	return &debug.BuildInfo{}
}

// registerBuildInfo registers the metrics that have the version as a label. The library's own
// go_build_info would know the version only in a clone with its tag.
func registerBuildInfo(registry prometheus.Registerer) error {
	module, one := buildInfo().Main, func() float64 { return 1 }
	return errors.Join(
		registry.Register(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name:        "quorate_build_info",
			Help:        "Always 1. The labels name the version and commit of Quorate, and the version of Go.",
			ConstLabels: prometheus.Labels{"version": version.Number, "revision": revision(), "goversion": runtime.Version()},
		}, one)),
		registry.Register(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name:        "go_build_info",
			Help:        "Always 1. The labels describe the main Go module.",
			ConstLabels: prometheus.Labels{"path": module.Path, "version": "v" + version.Number, "checksum": module.Sum},
		}, one)),
	)
}
