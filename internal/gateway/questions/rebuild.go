package questions

import (
	"context"
	"strings"
	"time"

	"andon/internal/gateway/transcript"
	"andon/order"
)

// addRebuilt adds those of the requests that this gateway has recorded, as their callers sent them.
func (r *Responder) addRebuilt(ctx context.Context, answer *order.Transcript, ids []string) {
	bytesLeft := order.MaxTranscriptBytes
	for _, id := range ids {
		if recorded, request := r.Transcripts.FindRequest(ctx, id); request != nil {
			rebuilt := rebuildRequest(request, bytesLeft)
			rebuilt.Origin = &order.RequestOrigin{At: request.At, Org: recorded.Org, Users: recorded.Users}
			bytesLeft -= len(rebuilt.Body)
			answer.Rebuilt = append(answer.Rebuilt, rebuilt)
		}
	}
	if len(answer.Rebuilt) < len(ids) {
		answer.Gaps = append(answer.Gaps, r.Transcripts.Gaps(time.Time{})...)
	}
}

func rebuildRequest(request *transcript.Request, maxBytes int) order.RebuiltRequest {
	body, err := request.Rebuild()
	if err != nil {
		return order.RebuiltRequest{ID: request.ID, Why: err.Error()}
	}
	if len(body) > maxBytes {
		return order.RebuiltRequest{ID: request.ID, Why: "the eval would become too large with it"}
	}
	return order.RebuiltRequest{
		ID:    request.ID,
		Model: strings.ToValidUTF8(request.Model, "\uFFFD"),
		Path:  request.Path,
		Body:  strings.ToValidUTF8(string(body), "\uFFFD"),
	}
}
