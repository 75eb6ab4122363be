package sysmon

import (
	"os"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func slack() time.Duration {
	ns, _, _ := syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_GET_TIMERSLACK, 0, 0)
	return time.Duration(ns)
}

func TestOnlyExemptThreadsSleepPrecisely(t *testing.T) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	want := relaxedSlack
	if _, _, errno := syscall.AllThreadsSyscall(syscall.SYS_GETPID, 0, 0, 0); errno == syscall.ENOTSUP {
		want = slack() // with cgo
	}
	other := make(chan time.Duration)
	go func() {
		runtime.LockOSThread()
		other <- 0
		<-other
		other <- slack()
	}()
	<-other
	Relax()
	Exempt()
	other <- 0
	require.Equal(t, want, <-other)
	require.Equal(t, usualSlack, slack())
}

func TestRelaxReturnsIfNoSignalCanBeQueued(t *testing.T) {
	var usual unix.Rlimit
	require.NoError(t, unix.Getrlimit(unix.RLIMIT_SIGPENDING, &usual))
	require.NoError(t, unix.Setrlimit(unix.RLIMIT_SIGPENDING, &unix.Rlimit{Max: usual.Max}))
	defer func() { require.NoError(t, unix.Setrlimit(unix.RLIMIT_SIGPENDING, &usual)) }()
	require.False(t, canQueueSignals()) // first, because no timeout ends a stopped world
	Relax()
}

func TestABlockingCallHoldsUpNoCollectionAndReturnsItsError(t *testing.T) {
	listener, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	require.NoError(t, err)
	defer func() { require.NoError(t, syscall.Close(listener)) }()
	require.NoError(t, syscall.Bind(listener, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	require.NoError(t, syscall.Listen(listener, 1))
	ended := make(chan error)
	go func() { ended <- Blocking(syscall.SYS_ACCEPT4, uintptr(listener)) }()
	for range 3 {
		runtime.GC()
	}
	require.NoError(t, syscall.Shutdown(listener, syscall.SHUT_RDWR))
	require.ErrorIs(t, <-ended, syscall.EINVAL)

	dir, err := os.Open(t.TempDir())
	require.NoError(t, err)
	require.NoError(t, Blocking(syscall.SYS_FSYNC, dir.Fd()))
	require.NoError(t, dir.Close())
}

func BenchmarkExempt(b *testing.B) {
	for b.Loop() {
		Exempt()
	}
}
