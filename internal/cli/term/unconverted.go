package term

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/go-json-experiment/json/jsontext"
	"github.com/spf13/cobra"

	"andon/api"
	apiclient "andon/api/client"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
)

// This file serves the commands that still name routes by their paths and write hints as strings. It goes when the
// last of them is converted.

// patchesAllOutput makes all printed text count as Prose, and colors it by patterns.
const patchesAllOutput = true

func patchUnconverted(r renderer, text string) string {
	if !patchesAllOutput {
		return text
	}
	return r.completeProse(text)
}

func highlightUnconverted(w io.Writer, text string) string {
	if !patchesAllOutput || !hasColor(w) {
		return text
	}
	return highlight(text)
}

// Unconverted returns a hint that is still written as a string.
func Unconverted(hint string) Text { return TextOf(Prose(hint)) }

// UnconvertedString returns a text for a caller that still needs a string.
func UnconvertedString(text Text) string { return text.Plain() }

// Again repeats the connection flags in each command of a text.
func (c *Command) Again(text string) string {
	r := c.newRenderer(You)
	r.placeholders = false
	return r.completeProse(text)
}

// Sprintf formats as fmt does, but marks each line that begins inside an argument.
func Sprintf(format string, args ...any) string {
	marked := make([]any, len(args))
	for i, arg := range args {
		switch arg.(type) {
		case Lines, int: // An int may be the width of another argument.
			marked[i] = arg
		default:
			marked[i] = markedArgument{arg}
		}
	}
	return fmt.Sprintf(format, marked...)
}

type markedArgument struct{ value any }

func (a markedArgument) Format(f fmt.State, verb rune) {
	_, _ = io.WriteString(f, markLines(fmt.Sprintf(fmt.FormatString(f, verb), a.value)))
}

// Warnf is Eprintf that leaves commands as they are.
func (c *Command) Warnf(format string, args ...any) {
	fmt.Fprint(Clean(c.Stderr), Sprintf(format, args...))
}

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

// DonePath sends a request whose answer has no body, and then prints machines with -o json, else
// people.
func (c *Command) DonePath(cmd *cobra.Command, method, path string, body, machines any, people string) error {
	if err := c.Call(cmd.Context(), method, path, body, nil); err != nil {
		return err
	}
	if c.Output == "json" {
		return c.JSON(machines)
	}
	c.Printf("%s\n", people)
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

// FetchPath is Call with a GET request.
func (c *Command) FetchPath(cmd *cobra.Command, path string, out any) error {
	return c.Call(cmd.Context(), http.MethodGet, path, nil, out)
}

// FetchBytesPath sends a GET request and returns at most limit bytes of an answer that is not JSON.
// what names the answer in an error.
func (c *Command) FetchBytesPath(ctx context.Context, path, what string, limit int64) ([]byte, error) {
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

// ListPath is List for a path.
func ListPath[T any](c *Command, cmd *cobra.Command, path, member, none string, head []string, row func(*T) []string) error {
	layout := listLayout{member: member, empty: TextOf(Lines(none)), head: head}
	return c.printList(cmd.Context(), path, layout, decodeRow(row))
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

// DownloadPath returns the answer to a GET, however long it is.
func (c *Command) DownloadPath(ctx context.Context, path string) (io.ReadCloser, error) {
	cl, err := c.Client()
	if err != nil {
		return nil, err
	}
	cl.HTTP.Timeout = 0
	resp, err := cl.Send(ctx, http.MethodGet, path, nil, nil)
	if err != nil {
		return nil, err
	}
	return resp.Body, nil
}

// CopyPath writes the answer to a GET, however long it is.
func (c *Command) CopyPath(ctx context.Context, path string, w io.Writer) error {
	body, err := c.DownloadPath(ctx, path)
	if err != nil {
		return err
	}
	defer body.Close()
	if _, err := io.Copy(w, body); err != nil {
		return fmt.Errorf("the export is incomplete, because the download failed: %w", err)
	}
	return nil
}

// Upload streams a text to the control plane.
func (cl *Client) Upload(ctx context.Context, path string, body io.Reader, size int64, out any) error {
	return cl.Do(ctx, http.MethodPut, path, nil, apiclient.Upload{Body: body, Size: size}, out)
}

// AwaitPath polls path until every gateway enforces the change, waiting for the others is pointless, or
// the deadline has passed. fresh returns a new value to decode each answer into, and a function that
// returns the effect in it.
func AwaitPath(ctx context.Context, cl *Client, path string, deadline time.Time, fresh func() (any, func() *api.Effect)) (pending []string, hope bool, err error) {
	pause := 2 * time.Millisecond
	for {
		v, e := fresh()
		if err := cl.Do(ctx, http.MethodGet, path, nil, nil, v); err != nil {
			return nil, false, err
		}
		pending, hope = Pending(e())
		if !hope || !time.Now().Before(deadline) {
			return pending, hope, nil
		}
		if err := timex.Sleep(ctx, min(pause, time.Until(deadline))); err != nil {
			return nil, false, err
		}
		pause = min(2*pause, 100*time.Millisecond)
	}
}

// SendAndWait is Send for a command that may apply or change corrections, whose ids changed returns. After it has
// printed the response, it waits like AwaitCorrections for as long as wait, the value of --wait.
func SendAndWait[T any](c *Command, cmd *cobra.Command, path string, body any, wait string, print func(*T) error, changed func(*T) []string) error {
	cl, limit, err := c.Waiter(wait)
	if err != nil {
		return err
	}
	sent := time.Now()
	var raw jsontext.Value
	if err := c.Call(cmd.Context(), http.MethodPost, path, body, &raw); err != nil {
		return err
	}
	v := new(T)
	if err := Unmarshal(raw, v); err != nil {
		return err
	}
	if c.Output == "json" {
		err = c.JSON(raw)
	} else {
		err = print(v)
	}
	if err != nil {
		return err
	}
	return c.AwaitCorrections(cmd.Context(), cl, changed(v), sent, limit)
}

func BreakGlassQuery(glass bool) string { return CommandQuery(glass, false) }

// CommandQuery returns the query of a command: glass uses break-glass, unheld overrides the hold-down
// list.
func CommandQuery(glass, unheld bool) string {
	q := url.Values{}
	if glass {
		q.Set("break_glass", "true")
	}
	if unheld {
		q.Set("hold_down", "override")
	}
	if len(q) == 0 {
		return ""
	}
	return "?" + q.Encode()
}

// Query adds the flags to the query parameters of a command.
func (e *EvidenceFlags) Query(rest string) string {
	q := Query(map[string]string{"evidence": e.take, "evidence_reason": e.reason})
	switch {
	case len(q) == 0:
		return rest
	case rest == "":
		return "?" + q.Encode()
	}
	return rest + "&" + q.Encode()
}

// PrintNextString prints the command to run next, if there is one.
func (c *Command) PrintNextString(command string) {
	if command != "" {
		c.Printf("next: %s\n", command)
	}
}

// QuoteAll formats a command of andon for a POSIX shell.
func QuoteAll(args []string) string { return words.Command(args...) }

// highlights says which parts of a line get a style: the second group of each pattern. A status is colored only if it
// fills a whole column, so "not verified" is never green.
var highlights = []struct {
	pattern *regexp.Regexp
	style   style
}{
	{regexp.MustCompile(`^( *(?:next|undo|try): )(andon .*)()`), bold},
	{regexp.MustCompile(`^( *)(error:|Stopped\b|Blocking:|NOT READY)()`), red},
	{regexp.MustCompile(`^( *)([Ww]arning:|Needs your attention|Waiting\b)()`), yellow},
	{regexp.MustCompile(`()\b(SEV-[12])\b()`), red},
	{regexp.MustCompile(`(?im)(  )(failed|stopped|ineffective|overdue)(  |$)`), red},
	{regexp.MustCompile(`(?im)(  )(waiting|pending|paused|doubtful)(  |$)`), yellow},
	{regexp.MustCompile(`(?im)(  )(verified|passed)(  |$)`), green},
}

// highlight adds color to a text, except to the lines that an outsider has written.
func highlight(text string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		if !quotedLine.MatchString(line) {
			for _, h := range highlights {
				line = h.pattern.ReplaceAllString(line, "${1}\x1b["+string(h.style)+"m${2}\x1b[0m${3}")
			}
		}
		out.WriteString(line)
	}
	return out.String()
}

// UnconvertedVerb returns the verb for the end of the path of a change to a correction.
func UnconvertedVerb(action string) words.Verb {
	name, _, _ := strings.Cut(action, "?")
	return map[string]words.Verb{"lift": words.Lift, "extend": words.Extend, "except": words.Except, "share": ShareCorrection}[name]
}
