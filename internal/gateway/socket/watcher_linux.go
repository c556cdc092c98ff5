package socket

import (
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/puzpuzpuz/xsync/v4"
)

// Watcher waits for many connections with one goroutine. It is safe for concurrent use, but the
// calls for one connection must not overlap. A nil *Watcher declines every connection.
type Watcher struct {
	epoll *os.File
	sys   syscall.RawConn // of epoll
	last  atomic.Int32    // the number of the latest watch; descriptors would be reused too soon
	ready *xsync.Map[int32, func()]
	ended chan struct{}
}

// NewWatcher starts a watcher; nil if the system has none to give.
func NewWatcher() *Watcher {
	fd, err := syscall.EpollCreate1(syscall.EPOLL_CLOEXEC)
	if err != nil {
		return nil
	}
	syscall.SetNonblock(fd, true) // so that Go's own poller waits for it, and no thread has to
	w := &Watcher{epoll: os.NewFile(uintptr(fd), "epoll"), ready: xsync.NewMap[int32, func()](), ended: make(chan struct{})}
	if w.sys, err = w.epoll.SyscallConn(); err != nil || w.epoll.SetDeadline(time.Time{}) != nil { // only what the poller has taken has deadlines
		w.epoll.Close()
		return nil
	}
	go w.run()
	return w
}

func (w *Watcher) run() {
	defer close(w.ended)
	events := make([]syscall.EpollEvent, 256)
	w.sys.Read(func(fd uintptr) bool {
		for {
			n, err := syscall.EpollWait(int(fd), events, 0)
			if n <= 0 && err != syscall.EINTR {
				return false
			}
			for _, e := range events[:max(n, 0)] {
				if f, ok := w.ready.Load(e.Fd); ok {
					go f()
				}
			}
		}
	})
}

// Add has f called once, on a goroutine of its own, when c has something to read or its peer has
// closed it. Closing c on this side does not call f. Add reports false if it cannot watch c;
// otherwise Remove has to follow.
func (w *Watcher) Add(c *Conn, f func()) bool {
	if w == nil || c.sys == nil {
		return false
	}
	for taken := true; taken; { // the numbers wrap around
		if c.watched = w.last.Add(1); c.watched != 0 {
			_, taken = w.ready.LoadOrStore(c.watched, f)
		}
	}
	if !w.control(syscall.EPOLL_CTL_ADD, c) {
		w.Remove(c)
	}
	return c.watched != 0
}

// Remove ends the watch of c, if there is one. Its function may still be called if it was due.
func (w *Watcher) Remove(c *Conn) {
	if c.watched != 0 {
		w.control(syscall.EPOLL_CTL_DEL, c) // fails if c is closed, which has removed it
		w.ready.Delete(c.watched)
		c.watched = 0
	}
}

func (w *Watcher) control(op int, c *Conn) (ok bool) {
	w.sys.Control(func(epoll uintptr) {
		c.sys.Control(func(fd uintptr) {
			ok = syscall.EpollCtl(int(epoll), op, int(fd), &syscall.EpollEvent{Events: syscall.EPOLLIN | syscall.EPOLLRDHUP | syscall.EPOLLONESHOT, Fd: c.watched}) == nil
		})
	})
	return ok
}

// Close ends all watches, and the goroutine.
func (w *Watcher) Close() {
	if w != nil {
		w.epoll.Close()
		<-w.ended
	}
}
