package witness

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"andon/internal/lib/netx"
)

const (
	maxAnswer = 64 << 10 // largest answer of a witness, in bytes
	maxProof  = 63       // largest number of hashes in a request, by tlog-witness
	maxTries  = 4        // attempts for one submission if the witness reports another size
)

// Refusal is the error of a witness that answered and did not cosign.
type Refusal struct {
	Witness string
	Status  int    // HTTP status
	Detail  string // what the status means
	Split   bool   // the witness has seen another history, or a longer one
}

// Error returns the witness's name and the reason.
func (r *Refusal) Error() string {
	return fmt.Sprintf("witness server %s did not cosign the audit log: %s (HTTP %d)", r.Witness, r.Detail, r.Status)
}

// Client submits checkpoints to one outside witness (C2SP tlog-witness).
type Client struct {
	url      string
	verifier *Verifier
	http     *http.Client
	size     uint64 // size that the witness last cosigned, as far as is known
}

// NewClient returns a client for the witness with this submission prefix. key is the public key
// that verifies its cosignatures.
func NewClient(network netx.Network, address, key string) (*Client, error) {
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return nil, fmt.Errorf("the witness server URL %.200q must consist of only http:// or https://, a host and a path", address)
	}
	v, err := NewVerifier(key)
	if err != nil {
		return nil, err
	}
	return &Client{url: strings.TrimSuffix(u.String(), "/") + "/add-checkpoint", verifier: v, http: &http.Client{
		// Without idle connections, a Client needs no Close.
		Transport: &http.Transport{DialContext: network.DialContext, Proxy: http.ProxyFromEnvironment, ForceAttemptHTTP2: true, DisableKeepAlives: true},
		Timeout:   30 * time.Second,
		// A redirect would send the checkpoint to an address that is not configured.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}, nil
}

// Name returns the witness's name.
func (c *Client) Name() string { return c.verifier.name }

// Verifier returns the verifier of the witness's cosignatures.
func (c *Client) Verifier() *Verifier { return c.verifier }

// Submit sends a signed checkpoint to the witness, with a proof from the checkpoint that the
// witness has, and returns the verified cosignature line. The error is a [*Refusal] if the
// witness answered and did not cosign.
func (c *Client) Submit(ctx context.Context, signed []byte, prove Prove) (line string, err error) {
	text, _, err := Split(signed)
	if err != nil {
		return "", err
	}
	cp, err := Parse(text)
	if err != nil {
		return "", err
	}
	for range maxTries {
		if c.size > cp.Size {
			size := c.size
			c.size = 0 // ask for the size again next time
			return "", &Refusal{c.Name(), http.StatusConflict, fmt.Sprintf("the server has cosigned %d entries but was sent only %d, so the audit log was rolled back or the request is outdated", size, cp.Size), true}
		}
		body, err := c.request(signed, c.size, cp.Size, prove)
		if err != nil {
			return "", err
		}
		status, kind, answer, err := c.post(ctx, body)
		if err != nil {
			return "", fmt.Errorf("cannot ask witness server %s to cosign the audit log: %w", c.Name(), err)
		}
		switch {
		case status == http.StatusOK:
			line, _, err := c.verifier.Line(append(bytes.Clone(signed), answer...))
			if err != nil {
				return "", fmt.Errorf("witness server %s responded without a valid signature for the audit log: %w", c.Name(), err)
			}
			c.size = cp.Size
			return line, nil
		case status == http.StatusConflict && kind == "text/x.tlog.size":
			n, err := strconv.ParseInt(strings.TrimSuffix(string(answer), "\n"), 10, 63)
			if err != nil || n < 0 || strconv.FormatInt(n, 10)+"\n" != string(answer) {
				return "", fmt.Errorf("witness server %s returned status 409 with %.40q instead of the audit log size that it last signed", c.Name(), answer)
			}
			if uint64(n) == c.size {
				return "", fmt.Errorf("witness server %s returned status 409 for audit log size %d, although the request already used that size", c.Name(), n)
			}
			c.size = uint64(n)
		default:
			return "", c.refused(status)
		}
	}
	return "", fmt.Errorf("witness server %s did not cosign the audit log, because it reported a different log size %d times in a row", c.Name(), maxTries)
}

func (c *Client) refused(status int) error {
	r := &Refusal{Witness: c.Name(), Status: status}
	switch status {
	case http.StatusConflict:
		r.Detail, r.Split = "the server has signed a different version of the audit log with the same number of entries", true
	case http.StatusUnprocessableEntity:
		r.Detail, r.Split = "the server has signed a different version of the audit log, which the current log does not continue", true
	case http.StatusNotFound:
		r.Detail = "the server does not know this audit log; ask its owner to add the log's name (origin)"
	case http.StatusForbidden:
		r.Detail = "the server does not trust the audit log's signing key; ask its owner to add the key"
	case http.StatusBadRequest:
		r.Detail = "the server could not parse the request"
	case http.StatusTooManyRequests:
		r.Detail = "the server's rate limit was exceeded"
	default:
		r.Detail = "the server returned an unexpected status"
	}
	return r
}

// request returns the body of an add-checkpoint request.
func (c *Client) request(signed []byte, from, to uint64, prove Prove) ([]byte, error) {
	body := fmt.Appendf(nil, "old %d\n", from)
	if from > 0 && from < to {
		proof, err := prove(from, to)
		if err != nil {
			return nil, err
		}
		if len(proof) > maxProof {
			return nil, fmt.Errorf("the audit log's consistency proof has %d hashes, but the limit is %d", len(proof), maxProof)
		}
		for _, h := range proof {
			body = append(base64.StdEncoding.AppendEncode(body, h[:]), '\n')
		}
	}
	return append(append(body, '\n'), signed...), nil
}

func (c *Client) post(ctx context.Context, body []byte) (status int, kind string, answer []byte, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url, bytes.NewReader(body))
	if err != nil {
		return 0, "", nil, err
	}
	req.Header.Set("Content-Type", "text/plain; charset=utf-8")
	req.Header.Set("User-Agent", "andon")
	resp, err := c.http.Do(req)
	if err != nil {
		if u, ok := errors.AsType[*url.Error](err); ok {
			err = u.Err // leave out the address: the name identifies the witness
		}
		return 0, "", nil, err
	}
	defer resp.Body.Close()
	answer, err = io.ReadAll(io.LimitReader(resp.Body, maxAnswer+1))
	if err != nil {
		return 0, "", nil, fmt.Errorf("cannot read the server's response: %w", err)
	}
	if len(answer) > maxAnswer {
		return 0, "", nil, fmt.Errorf("the server's response is longer than the limit of %d bytes", maxAnswer)
	}
	return resp.StatusCode, resp.Header.Get("Content-Type"), answer, nil
}

// Close closes idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }
