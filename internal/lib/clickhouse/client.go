// Package clickhouse is a client for ClickHouse's HTTP interface. It guarantees that:
//
//   - values travel as query parameters or as RowBinary, so no value is ever read as SQL;
//   - results are streamed, and an error that follows status 200 is reported and never decoded as rows;
//   - a statement succeeds only if ClickHouse itself has answered;
//   - no error contains the password.
//
// The client never repeats a statement. After an error of KindUnreachable, the statement may or may not have run.
package clickhouse

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"andon/internal/lib/netx"
)

const (
	// connectTimeout limits the TCP handshake, and the TLS handshake.
	connectTimeout = 5 * time.Second
	// idleTimeout is shorter than the server's keep_alive_timeout, so no statement meets a closing connection.
	idleTimeout = 2 * time.Second
)

// Client runs statements in one database. It is safe for concurrent use.
type Client struct {
	address   address
	transport *http.Transport
}

// New returns a client. It checks the form of the URL, but does not connect.
func New(cfg Config, network netx.Network) (*Client, error) {
	parsed, err := cfg.parseAddress()
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{
		DialContext:         network.Dialer(net.Dialer{Timeout: connectTimeout}),
		TLSHandshakeTimeout: connectTimeout,
		IdleConnTimeout:     idleTimeout,
		MaxIdleConnsPerHost: 8,
		DisableCompression:  true,
	}
	return &Client{address: parsed, transport: transport}, nil
}

// Close closes the idle connections. Running statements end with their contexts.
func (c *Client) Close() { c.transport.CloseIdleConnections() }

// String returns the URL without its user and password.
func (c *Client) String() string { return c.address.server + "/" + c.address.database }

// Database returns the name of the database.
func (c *Client) Database() string { return c.address.database }

// Exec runs a statement that returns no rows, and waits for its end.
func (c *Client) Exec(ctx context.Context, query Query) error {
	options := url.Values{"wait_end_of_query": {"1"}}
	return c.runStatement(ctx, query, options, nil, discardResult)
}

// Insert stores rows in the RowBinary format. The SQL has the form "INSERT INTO t (a, b)". When Insert returns nil,
// the rows are in the table, even if the server buffers inserts by default.
func (c *Client) Insert(ctx context.Context, query Query, rows io.Reader) error {
	query.SQL += " FORMAT RowBinary"
	options := url.Values{"wait_end_of_query": {"1"}, "async_insert": {"0"}}
	return c.runStatement(ctx, query, options, rows, discardResult)
}

// Select calls readRow for each row of the result. That function must read every column in order, and its error ends
// the query. If Select fails, the rows so far are incomplete, and the last one may have zero values.
func (c *Client) Select(ctx context.Context, query Query, readRow func(*Row) error) error {
	options := url.Values{
		"default_format": {"RowBinary"},
		// The server abandons a query whose client has left only if that query is read-only.
		"readonly": {"2"},
		"cancel_http_readonly_queries_on_client_close": {"1"},
		// A limit in the user's profile must fail the query instead of shortening its result.
		"timeout_overflow_mode": {"throw"},
		"read_overflow_mode":    {"throw"},
		"result_overflow_mode":  {"throw"},
	}
	if deadline, ok := ctx.Deadline(); ok {
		seconds := max(int(time.Until(deadline).Seconds()), 0) + 2
		options.Set("max_execution_time", strconv.Itoa(seconds))
	}
	return c.runStatement(ctx, query, options, nil, func(result io.Reader) error {
		return ReadRows(result, readRow)
	})
}

// discardResult reads a result to its end, where an error may be.
func discardResult(result io.Reader) error {
	_, err := io.Copy(io.Discard, result)
	return err
}

// runStatement sends a statement, and passes its result to readResult.
func (c *Client) runStatement(ctx context.Context, query Query, options url.Values, rows io.Reader, readResult func(io.Reader) error) error {
	target, err := c.address.loadPassword()
	if err != nil {
		return err
	}
	request, err := query.buildRequest(ctx, target, options, rows)
	if err != nil {
		return err
	}
	// Unlike an http.Client, the transport follows no redirect, and does not copy the parameters into its errors.
	response, err := c.transport.RoundTrip(request)
	if err != nil {
		return target.explainConnection(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK || response.Header.Get(codeHeader) != "" || !isFromClickHouse(response) {
		return target.explainResponse(response)
	}
	return readResult(newResult(response, target))
}

// isFromClickHouse reports whether a response has one of ClickHouse's headers. Otherwise any web server that answers
// with status 200 would seem to store rows.
func isFromClickHouse(response *http.Response) bool {
	for name := range response.Header {
		if strings.HasPrefix(name, "X-Clickhouse-") {
			return true
		}
	}
	return false
}
