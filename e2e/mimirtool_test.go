//go:build clients

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// roomRules is a rule file as mimirtool expects it. The names have to be escaped in a path.
const roomRules = `namespace: first floor/rooms
groups:
- name: 20% warmer
  interval: 15s
  evaluation_delay: 10s
  rules:
  - {record: "room:kelvin", expr: room_celsius + 273}
  - {alert: Warm, expr: room_celsius > 25, for: 5m, labels: {severity: page}, annotations: {summary: "It is {{ $value }} degrees"}}
- name: doors
  rules: [{alert: Open, expr: door_open == 1}]
`

// mimirtool changes rules from files as the documentation says.
func TestMimirtoolChangesRules(t *testing.T) {
	binary, dir, s := buildMimirtool(t), t.TempDir(), startServer(t, "")
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("rooms.yml", roomRules)
	write("plain.yml", "groups:\n- name: plain\n  rules: [{record: one, expr: vector(1)}]\n")
	warmer := strings.Replace(roomRules, "> 25", "> 26", 1)
	for _, step := range []struct {
		file, text string // changed before
		args, want string
	}{
		{args: "list", want: "Namespace | Rule Group\n"},
		{args: "sync rooms.yml", want: "2 Groups Created, 0 Groups Updated, 0 Groups Deleted"},
		{args: "sync rooms.yml", want: "0 Groups Created, 0 Groups Updated, 0 Groups Deleted"},
		{args: "diff rooms.yml", want: "no changes detected"},
		{args: "load plain.yml", want: "group: 'plain', ns: 'plain'"},
		{args: "list", want: "first floor/rooms | 20% warmer\nfirst floor/rooms | doors\nplain             | plain\n"},
		{args: "print --disable-color", want: "summary: It is {{ $value }} degrees"},
		{file: "rooms.yml", text: warmer, args: "diff rooms.yml --disable-color", want: "0 Groups Created, 1 Groups Updated, 1 Groups Deleted"},
		{args: "sync rooms.yml", want: "0 Groups Created, 1 Groups Updated, 1 Groups Deleted"},
		{args: "get first_floor/rooms 20%_warmer --disable-color", want: "expr: room_celsius > 26"},
		{args: "delete first_floor/rooms 20%_warmer"},
		{args: "list", want: "Namespace         | Rule Group\nfirst floor/rooms | doors\n"},
		{args: "delete-namespace first_floor/rooms"},
		{args: "list", want: "Namespace | Rule Group\n"},
	} {
		if step.file != "" {
			write(step.file, step.text)
		}
		args := []string{"rules"}
		for arg := range strings.FieldsSeq(step.args) {
			args = append(args, strings.ReplaceAll(arg, "_", " "))
		}
		if out := mustRun(t, dir, binary, append(args, "--address="+s.url(""), "--id=anonymous")...); !strings.Contains(out, step.want) {
			t.Errorf("mimirtool rules %s prints\n%s\nwant %q", step.args, out, step.want)
		}
	}
}

// buildMimirtool returns the path of the real mimirtool's binary. A first build takes many
// minutes.
func buildMimirtool(t *testing.T) string {
	t.Helper()
	if path := os.Getenv("QUORATE_MIMIRTOOL"); path != "" {
		return path
	}
	dir := t.TempDir()
	build(t, "../tools/mimirtool", "./build.sh", dir)
	return filepath.Join(dir, "mimirtool")
}
