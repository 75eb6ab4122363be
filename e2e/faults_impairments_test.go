//go:build faults

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"strconv"
	"syscall"
	"time"
)

// impairment makes a node slow or unreliable until the context ends. The node runs when it returns.
type impairment func(ctx context.Context, r *trial, s *server)

// impairmentFaults lists the faults under which a node is neither sound nor dead.
func impairmentFaults() []fault {
	impaired := func(kind, form string, impair impairment) fault {
		return fault{kind, form, func(r *trial) { r.endureImpairment(kind+": "+form, impair) }}
	}
	const disk, cpu, crashLoop, nearlyFull, ms = "slow disk", "short CPU", "crash loop", "nearly full", time.Millisecond
	return []fault{
		impaired(disk, "a sync takes 0.4 s", delaySyncs(400*ms)),
		impaired(disk, "writes stall for 0.4 s", stallWrites(400*ms)),
		impaired(cpu, "it runs 5 ms of 100", throttleCPU(5*ms, 100*ms)),
		impaired(cpu, "it runs 50 ms of 450", throttleCPU(50*ms, 450*ms)),
		impaired(crashLoop, "every 15 s", crashEvery(15*time.Second)),
		impaired(crashLoop, "every 4 s", crashEvery(4*time.Second)),
		impaired(nearlyFull, "a leader has 700 MiB left", leaveSpace(700<<20)),
		{nearlyFull, "the only target of a drain has 400 MiB left", (*trial).drainToAFullNode},
	}
}

// delaySyncs is like a cloud volume that has used up its credits.
func delaySyncs(delay time.Duration) impairment {
	return func(ctx context.Context, r *trial, s *server) {
		log, err := os.CreateTemp(s.logs, "strace-*.txt")
		r.must(err)
		tracer := startLoggingTo(r.t, log, "strace", "", "strace", "-f", "-qq", "-p", strconv.Itoa(s.cmd.Process.Pid), "-e", "signal=none",
			"-e", "trace=fsync,fdatasync", "-e", fmt.Sprintf("inject=fsync,fdatasync:delay_enter=%dms", delay.Milliseconds()))
		<-ctx.Done()
		tracer.kill(r.t)
		if !bytes.Contains(tracer.log(r.t), []byte("(DELAYED)")) {
			r.t.Fatalf("strace has delayed no sync of %s:\n%s", s.name(), tracer.logTail(r.t))
		}
	}
}

// stallWrites freezes the file system again and again. Writes wait then, while syncs stay fast.
func stallWrites(stall time.Duration) impairment {
	return func(ctx context.Context, r *trial, s *server) {
		for ctx.Err() == nil {
			thaw := r.disks[s].freeze(r.t)
			pause(ctx, stall)
			thaw()
		}
	}
}

// throttleCPU lets a process run for a part of each period, like a container that uses up its quota.
// Signals work with both versions of cgroups, and inside a container.
func throttleCPU(quota, period time.Duration) impairment {
	return func(ctx context.Context, r *trial, s *server) {
		for ctx.Err() == nil {
			r.expectRunning(s)
			signal(r.t, s, syscall.SIGSTOP)
			pause(ctx, period-quota)
			signal(r.t, s, syscall.SIGCONT)
			pause(ctx, quota)
		}
	}
}

// crashEvery is like a node that runs out of memory, and that its service manager restarts at once.
func crashEvery(period time.Duration) impairment {
	return func(ctx context.Context, r *trial, s *server) {
		for ctx.Err() == nil {
			r.kill(s)
			r.start(s)
			pause(ctx, period)
		}
	}
}

func leaveSpace(freeBytes int64) impairment {
	return func(ctx context.Context, r *trial, s *server) {
		free := r.disks[s].fill(r.t, freeBytes)
		<-ctx.Done()
		free()
	}
}
