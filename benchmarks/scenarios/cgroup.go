package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

const cgroupRoot = "/sys/fs/cgroup"

// cgroup is a control group of Linux with a limit of memory, of version 1 or 2.
type cgroup struct{ dir string }

// newCgroup makes a cgroup. That needs root.
func newCgroup(name string, bytes int64) (*cgroup, error) {
	size := strconv.FormatInt(bytes, 10)
	c, limit, swap := &cgroup{filepath.Join(cgroupRoot, name)}, "memory.max", [2]string{"memory.swap.max", "0"}
	if _, err := os.Stat(filepath.Join(cgroupRoot, "cgroup.controllers")); err != nil {
		c, limit, swap = &cgroup{filepath.Join(cgroupRoot, "memory", name)}, "memory.limit_in_bytes", [2]string{"memory.memsw.limit_in_bytes", size}
	}
	if err := os.Mkdir(c.dir, 0o755); err != nil {
		return nil, fmt.Errorf("make a cgroup, which needs root: %w", err)
	}
	err := c.set(limit, size)
	if _, missing := os.Stat(filepath.Join(c.dir, swap[0])); err == nil && missing == nil {
		err = c.set(swap[0], swap[1])
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("limit the memory of a cgroup: %w", err), c.remove())
	}
	return c, nil
}

func (c *cgroup) set(file, value string) error {
	return os.WriteFile(filepath.Join(c.dir, file), []byte(value), 0o600)
}

// command returns a command line that runs another one in the cgroup, in the same process.
func (c *cgroup) command(line ...string) []string {
	return append([]string{"sh", "-c", `echo $$ >"$0" && exec "$@"`, filepath.Join(c.dir, "cgroup.procs")}, line...)
}

// kills returns how many processes the kernel has killed for lack of memory.
func (c *cgroup) kills() (int64, error) {
	return c.number("oom_kill", "memory.events", "memory.oom_control")
}

// anonymous returns the memory that the kernel cannot take back, unlike the cache of files.
func (c *cgroup) anonymous() (int64, error) {
	if bytes, err := c.number("anon", "memory.stat"); err == nil {
		return bytes, nil
	}
	return c.number("rss", "memory.stat")
}

// number returns the value of a key in the first of the files that has it.
func (c *cgroup) number(key string, files ...string) (int64, error) {
	for _, file := range files {
		text, _ := os.ReadFile(filepath.Join(c.dir, file)) // it may be of the other version
		for line := range strings.Lines(string(text)) {
			if value, found := strings.CutPrefix(line, key+" "); found {
				return strconv.ParseInt(strings.TrimSpace(value), 10, 64)
			}
		}
	}
	return 0, fmt.Errorf("cgroup %s has no %s in %v", c.dir, key, files)
}

// remove removes the cgroup, whose processes must have ended.
func (c *cgroup) remove() error { return os.Remove(c.dir) }
