package term

import (
	"context"
	"io"
	"net/http"

	apiclient "andon/api/client"
)

// Upload streams a text to the control plane.
func (cl *Client) Upload(ctx context.Context, path string, body io.Reader, size int64, out any) error {
	return cl.Do(ctx, http.MethodPut, path, nil, apiclient.Upload{Body: body, Size: size}, out)
}
