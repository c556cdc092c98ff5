package term

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"andon/internal/ops"
)

// Run sends a request and passes the response to print. With -o json it prints the response unchanged instead,
// because a newer control plane may return more fields than Out has.
func Run[Out any](c *Command, cmd *cobra.Command, r ops.Request[Out], print func(*Out) error) error {
	out := new(Out)
	return c.run(cmd.Context(), r.Message, out, func() error { return print(out) })
}

func (c *Command) run(ctx context.Context, m *ops.Message, out any, print func() error) error {
	var raw jsontext.Value
	if err := c.send(ctx, m, &raw); err != nil {
		return err
	}
	if c.Output == "json" {
		return c.JSON(raw)
	}
	if err := Unmarshal(raw, out); err != nil {
		return err
	}
	return print()
}

// Done sends a request and ignores the body of the response. It then prints a line with the message, or the
// result with -o json.
func Done[Out any](c *Command, cmd *cobra.Command, r ops.Request[Out], result any, message Text) error {
	return c.done(cmd.Context(), r.Message, result, message)
}

func (c *Command) done(ctx context.Context, m *ops.Message, result any, message Text) error {
	if err := c.send(ctx, m, nil); err != nil {
		return err
	}
	if c.Output == "json" {
		return c.JSON(result)
	}
	c.Printf("%s\n", message)
	return nil
}

// Fetch connects to the control plane, sends a request and returns the response. It prints nothing.
func Fetch[Out any](ctx context.Context, c *Command, r ops.Request[Out]) (Out, error) {
	var out Out
	err := c.send(ctx, r.Message, &out)
	return out, err
}

func (c *Command) send(ctx context.Context, m *ops.Message, out any) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	return m.Do(ctx, &cl.Client, out)
}

// Do is Fetch for a command that already has a client.
func Do[Out any](ctx context.Context, cl *Client, r ops.Request[Out]) (Out, error) {
	return ops.Do(ctx, &cl.Client, r)
}

// DoWithJSON is Do that also returns the response unchanged, for -o json.
func DoWithJSON[Out any](ctx context.Context, cl *Client, r ops.Request[Out]) (Out, jsontext.Value, error) {
	var out Out
	raw, err := cl.doWithJSON(ctx, r.Message, &out)
	return out, raw, err
}

func (cl *Client) doWithJSON(ctx context.Context, m *ops.Message, out any) (jsontext.Value, error) {
	var raw jsontext.Value
	if err := m.Do(ctx, &cl.Client, &raw); err != nil {
		return nil, err
	}
	return raw, Unmarshal(raw, out)
}

// Unmarshal parses an answer of the control plane. It ignores an empty one.
func Unmarshal(raw jsontext.Value, out any) error {
	if len(raw) == 0 {
		return nil
	}
	if err := json.Unmarshal(raw, out); err != nil {
		return fmt.Errorf("cannot parse the control plane's response: %w", err)
	}
	return nil
}

// FetchBytes returns at most limit bytes of a response. what names the response in an error.
func (c *Command) FetchBytes(ctx context.Context, m *ops.Message, what string, limit int64) ([]byte, error) {
	cl, err := c.Client()
	if err != nil {
		return nil, err
	}
	resp, err := m.Open(ctx, &cl.Client)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(io.LimitReader(resp.Body, limit))
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", what, err)
	}
	return data, nil
}

// Download returns the body of a response, however long it takes to read. The caller closes it.
func (c *Command) Download(ctx context.Context, m *ops.Message) (io.ReadCloser, error) {
	cl, err := c.Client()
	if err != nil {
		return nil, err
	}
	cl.HTTP.Timeout = 0
	resp, err := m.Open(ctx, &cl.Client)
	if err != nil {
		return nil, err
	}
	return resp.Body, nil
}

// Copy downloads a response into a writer.
func (c *Command) Copy(ctx context.Context, m *ops.Message, w io.Writer) error {
	body, err := c.Download(ctx, m)
	if err != nil {
		return err
	}
	defer body.Close()
	if _, err := io.Copy(w, body); err != nil {
		return fmt.Errorf("the export is incomplete, because the download failed: %w", err)
	}
	return nil
}
