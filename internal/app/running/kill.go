package running

import (
	"context"
	"errors"
	"net/http"
	"os"
)

// kill ends this process as a crash would: nothing is shut down or saved.
func kill(w http.ResponseWriter, _ *http.Request) {
	if self, err := os.FindProcess(os.Getpid()); err != nil || self.Kill() != nil {
		w.WriteHeader(http.StatusInternalServerError)
		return
	}
	select {} // no answer: the broken connection is the proof
}

// Kill asks the process to end as in a crash. It sends no signal to the PID, which may belong to another
// process by now, or to another container. The error is ErrGone, a *Refused, or that of ctx.
func (p *Process) Kill(ctx context.Context) error {
	resp, err := p.post(ctx, "/kill", nil)
	if errors.Is(err, ErrGone) {
		return ErrGone
	}
	if err != nil {
		return ctx.Err()
	}
	resp.Body.Close()
	return &Refused{Why: "the Andon process refused the request to exit (" + resp.Status + ")"}
}
