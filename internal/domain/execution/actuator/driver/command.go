package driver

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os/exec"
	"time"

	"andon/api"
)

const maxSnapshot = 4 << 10

type program struct{ settings Command }

// outputStart keeps enough of a program's output for the first line and the snapshot.
type outputStart []byte

func (o *outputStart) Write(p []byte) (int, error) {
	*o = append(*o, p[:min(len(p), 2*maxSnapshot-len(*o))]...)
	return len(p), nil
}

func runProgram(ctx context.Context, args []string, input []byte, output io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Env, cmd.Stdin, cmd.Stdout, cmd.WaitDelay = []string{}, bytes.NewReader(input), output, time.Second
	cancelWithChildren(cmd)
	switch err := cmd.Run(); {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("%s did not finish within %s", args[0], callLimit)
	default:
		return fmt.Errorf("%s: %w", args[0], err)
	}
}

func (p *program) Observe(ctx context.Context, _ []byte) (api.ActuatorState, []byte, error) {
	var output outputStart
	if err := runProgram(ctx, p.settings.Check, nil, &output); err != nil {
		return api.ActuatorUnknown, nil, err
	}
	line, rest, _ := bytes.Cut(output, []byte("\n"))
	state, snapshot := api.ActuatorState(bytes.TrimSpace(line)), rest[:min(len(rest), maxSnapshot)]
	if state != api.ActuatorEnabled && state != api.ActuatorDisabled {
		return api.ActuatorUnknown, snapshot, fmt.Errorf(`%s printed neither "enabled" nor "disabled" as its first line`, p.settings.Check[0])
	}
	return state, snapshot, nil
}

func (p *program) Disable(ctx context.Context, _ string) error {
	return runProgram(ctx, p.settings.Disable, nil, nil)
}

func (p *program) Enable(ctx context.Context, _ string, snapshot []byte) error {
	return runProgram(ctx, p.settings.Enable, snapshot, nil)
}

func (p *program) Describe(desired api.ActuatorState) string {
	if desired == api.ActuatorDisabled {
		return "Save the state unless one is saved, then run " + p.settings.Disable[0] + "."
	}
	return "Run " + p.settings.Enable[0] + " with the saved state."
}
