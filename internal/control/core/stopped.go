package core

import "context"

// UntilStopped returns a context for a job, which ends when the control plane stops.
func (c *Core) UntilStopped() (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.Background())
	c.Background("end of a job", func() {
		select {
		case <-c.Stopping:
			cancel()
		case <-ctx.Done():
		}
	})
	return ctx, cancel
}
