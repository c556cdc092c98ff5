package term

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/go-json-experiment/json/jsontext"
	"github.com/spf13/cobra"

	apiclient "andon/api/client"
)

// Send sends one request and passes the answer to print. With -o json it prints the answer
// unchanged, since a newer control plane may return more fields than T has.
func Send[T any](c *Command, cmd *cobra.Command, method, path string, body any, print func(*T) error) error {
	var raw jsontext.Value
	if err := c.Call(cmd.Context(), method, path, body, &raw); err != nil {
		return err
	}
	if c.Output == "json" {
		return c.JSON(raw)
	}
	v := new(T)
	if err := Unmarshal(raw, v); err != nil {
		return err
	}
	return print(v)
}

// Show is Send with a GET request.
func Show[T any](c *Command, cmd *cobra.Command, path string, print func(*T) error) error {
	return Send(c, cmd, http.MethodGet, path, nil, print)
}

// Done sends a request whose answer has no body, and then prints machines with -o json, else
// people.
func (c *Command) Done(cmd *cobra.Command, method, path string, body, machines any, people string) error {
	if err := c.Call(cmd.Context(), method, path, body, nil); err != nil {
		return err
	}
	if c.Output == "json" {
		return c.JSON(machines)
	}
	c.Printf("%s\n", people)
	return nil
}

// List reads the items in a member of an answer, following its "next" links, and prints a table
// with a row for each. If there are no items it prints none instead, unless none is "". With
// -o json it prints the items unchanged.
func List[T any](c *Command, cmd *cobra.Command, path, member, none string, head []string, row func(*T) []string) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	items := []jsontext.Value{}
	var last struct {
		Total   int    `json:"total"`
		After   string `json:"after"`
		AtLeast bool   `json:"at_least"`
	}
	if err := cl.Pages(cmd.Context(), path, func(raw jsontext.Value) error {
		members, these := map[string]jsontext.Value{}, []jsontext.Value{}
		err := errors.Join(Unmarshal(raw, &last), Unmarshal(raw, &members), Unmarshal(members[member], &these))
		items = append(items, these...)
		return err
	}); err != nil {
		return err
	}
	if c.Output == "json" {
		return c.JSON(items)
	}
	if len(items) == 0 && none != "" {
		c.Printf("%s\n", none)
		return nil
	}
	rows := [][]string{head}
	for _, raw := range items {
		v := new(T)
		if err := Unmarshal(raw, v); err != nil {
			return err
		}
		rows = append(rows, row(v))
	}
	Table(c.Stdout, rows)
	if last.After != "" && last.AtLeast {
		c.Printf("For more results, add --after %s\n", last.After)
	} else if last.After != "" {
		c.Printf("Showing %d of %d. For more results, add --after %s\n", len(items), last.Total, last.After)
	}
	return nil
}

// Unmarshal parses an answer of the control plane. It ignores an empty one.
func Unmarshal(raw jsontext.Value, out any) error {
	if len(raw) == 0 {
		return nil
	}
	if err := apiclient.Decode(raw, out); err != nil {
		return fmt.Errorf("cannot parse the control plane's response: %w", err)
	}
	return nil
}

// Call sends one request and parses the answer into out, unless out is nil.
func (c *Command) Call(ctx context.Context, method, path string, body, out any) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	return cl.Do(ctx, method, path, nil, body, out)
}

// Fetch is Call with a GET request.
func (c *Command) Fetch(cmd *cobra.Command, path string, out any) error {
	return c.Call(cmd.Context(), http.MethodGet, path, nil, out)
}

// FetchBytes sends a GET request and returns at most limit bytes of an answer that is not JSON.
// what names the answer in an error.
func (c *Command) FetchBytes(ctx context.Context, path, what string, limit int64) ([]byte, error) {
	cl, err := c.Client()
	if err != nil {
		return nil, err
	}
	resp, err := cl.Send(ctx, http.MethodGet, path, nil, nil)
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

// Query returns the parameters of a request without those that are empty.
func Query(params map[string]string) url.Values {
	q := url.Values{}
	for name, value := range params {
		if value != "" {
			q.Set(name, value)
		}
	}
	return q
}
