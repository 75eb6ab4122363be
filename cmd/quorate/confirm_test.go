package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// atTerminal runs a ctl command for a user who types an answer. It returns the question
// and the requested changes.
func atTerminal(t *testing.T, typed string, args ...string) (question string, changes []string, err error) {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			changes = append(changes, r.URL.String())
			if r.FormValue("retention") == "7d" {
				fmt.Fprint(w, `{"status":"success","warnings":["7d deletes 3 days","change the files too"]}`)
				return
			}
		}
		fmt.Fprintf(w, `{"status":"success","data":{"retention":"90d","shortening":"%s deletes 3 days","effects":[{"tenant":"a"}]}}`, r.FormValue("retention"))
	}))
	defer server.Close()
	var line commandLine
	chosen, err := parse(&line, append(append([]string{"ctl"}, args...), "--url="+server.URL))
	if err != nil {
		t.Fatal(err)
	}
	var asked bytes.Buffer
	err = chosen.Selected().Target.Addr().Interface().(command).run(t.Context(), process{stdout: io.Discard, stderr: &asked, answers: strings.NewReader(typed)})
	return asked.String(), changes, err
}

func TestACommandThatDestroysAsksAPerson(t *testing.T) {
	for command, asks := range map[string]string{
		"sets remove 4 9":                         "Remove replica 9 of set 4 with its samples?",
		"nodes remove b":                          "Permanently remove node b?",
		"policies alter default --retention=30d":  "Lower the retention of policy default from 90d to 30d?",
		"policies alter default --retention=720h": "from 90d to 720h?",
		"tenants retention team-a 7m":             "Lower the retention of tenant team-a from 90d to 7m?",
		"tenants retention team-a 7d":             "7d deletes 3 days",
		"policies alter default --retention=1y6m": "minutes, not months",
		"retention add x:1d":                      "Change the retention?",
		"retention end-grace":                     "Permanently delete the hidden series?",
		"tenants delete team-a":                   "Delete tenant team-a?",
	} {
		args := strings.Fields(command)
		for _, no := range []string{"n\n", "\n", ""} {
			if question, changes, err := atTerminal(t, no, args...); !strings.Contains(question, asks) || !errors.Is(err, errDeclined) || len(changes) > 0 {
				t.Errorf("%s, answered %q: asked %q, did %q, %v", command, no, question, changes, err)
			}
		}
		if question, changes, err := atTerminal(t, "Yes\n", args...); question == "" || err != nil || len(changes) != 1 {
			t.Errorf("%s, confirmed: asked %q, did %q, %v", command, question, changes, err)
		}
		if question, changes, err := atTerminal(t, "", append(args, "--yes")...); strings.Contains(question, "?") || err != nil || len(changes) != 1 {
			t.Errorf("%s --yes: asked %q, did %q, %v", command, question, changes, err)
		}
	}
	for _, harmless := range []string{"policies alter default --retention=120d", "policies alter default --shards=3", "tenants retention team-a 120d", "tenants retention team-a 0s", "nodes drain b"} {
		if question, changes, err := atTerminal(t, "", strings.Fields(harmless)...); strings.Contains(question, "?") || err != nil || len(changes) != 1 {
			t.Errorf("%s: asked %q, did %q, %v", harmless, question, changes, err)
		}
	}
}

func TestTheWarningOfAShorterRetentionIsPrintedOnce(t *testing.T) {
	for _, command := range []string{"policies alter default --retention=7d", "policies alter default --retention=7d --yes", "tenants retention a 7d"} {
		printed, _, err := atTerminal(t, "y\n", strings.Fields(command)...)
		require.NoError(t, err)
		require.Equal(t, 1, strings.Count(printed, "warning: 7d deletes 3 days\n"), printed)
		require.Contains(t, printed, "warning: change the files too\n")
	}
}

func TestAScriptIsNeverAsked(t *testing.T) {
	if asked, _, err := ctl(t, `{"status":"success"}`, "sets", "remove", "4", "9"); err != nil || asked != "POST /api/v1/admin/sets/members?remove=9&set=4" {
		t.Errorf("it asked for %q, %v", asked, err)
	}
}

func TestOnlyAYesConfirmsADoubtfulRetention(t *testing.T) {
	_, changes, err := atTerminal(t, "y\n", "tenants", "retention", "a", "6m")
	require.NoError(t, err)
	require.Equal(t, []string{"/api/v1/admin/tenants/retention?retention=0h6m&tenant=a"}, changes)
	for command, sends := range map[string]string{
		"tenants retention a 6m":                  "retention=6m",
		"tenants retention a 6m --yes":            "retention=0h6m",
		"policies alter a --retention=1y6m":       "retention=1y6m",
		"policies alter a --retention=1y6m --yes": "retention=8760h6m",
	} {
		asked, _, err := ctl(t, `{"status":"success"}`, strings.Fields(command)...)
		require.NoError(t, err)
		require.Contains(t, asked, sends, command)
	}
}

func TestThePreviewOfATenantsRetentionIsATable(t *testing.T) {
	printed, _, err := atTerminal(t, "", "tenants", "retention", "a", "7d", "--yes")
	require.NoError(t, err)
	require.Contains(t, printed, "tenant     a\nhides now  nothing\n")
}

func TestAScriptDoesNotWaitForAPreviewThatHangs(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			<-r.Context().Done()
			return
		}
		fmt.Fprint(w, `{"status":"success","data":{"retention":"7d"}}`)
	}))
	defer server.Close()
	var stdout, stderr bytes.Buffer
	require.NoError(t, run(t.Context(), []string{"ctl", "policies", "alter", "default", "--retention=7d", "--url=" + server.URL}, &stdout, &stderr, exitInTest))
	require.Contains(t, stdout.String(), "7d")
	require.Contains(t, stderr.String(), "the effect is not shown")
}
