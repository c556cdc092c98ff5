package durable

import (
	"errors"
	"fmt"
	"sync"
	"time"
)

// ErrHanging means that a file operation has not finished in time. It may still do so.
var ErrHanging = errors.New("the disk does not respond")

// patience is how long Bound waits.
const patience = time.Second

// running has the names of the files whose bounded operations have not returned.
var running sync.Map

// Bound runs an operation on a file, but waits only briefly for it. While it hangs, further operations on that name
// fail at once, so a hanging disk costs one wait and one goroutine for each file. The operation must not use memory that
// its caller changes or reads afterward.
func Bound(name string, operation func() error) error {
	_, err := BoundResult(name, func() (struct{}, error) { return struct{}{}, operation() })
	return err
}

// BoundResult is Bound for an operation with a result.
func BoundResult[T any](name string, operation func() (T, error)) (T, error) {
	type outcome struct {
		result T
		err    error
	}
	if _, isBusy := running.LoadOrStore(name, true); !isBusy {
		done := make(chan outcome, 1)
		go func() {
			result, err := operation()
			running.Delete(name)
			done <- outcome{result, err}
		}()
		timer := time.NewTimer(patience)
		defer timer.Stop()
		select {
		case o := <-done:
			return o.result, o.err
		case <-timer.C:
		}
	}
	return *new(T), fmt.Errorf("cannot use %s: %w", name, ErrHanging)
}
