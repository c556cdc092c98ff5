package sim

import (
	"context"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// exchange is a request to a model, and what its caller expects. The caller gives up after an hour.
type exchange struct {
	model, route, options string

	status int // It is 0 if no response comes.
	text   string
	takes  time.Duration
}

const chatRoute = "chat/completions"

func expectExchanges(t *testing.T, s *Sim, exchanges []exchange) {
	t.Helper()
	for _, e := range exchanges {
		body := fmt.Sprintf(`{"model":%q,"input":"hi","messages":[{"role":"user","content":"hi"}]%s}`, e.model, e.options)
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		response := httptest.NewRecorder()
		response.Code = 0
		began := time.Now()
		s.Handler().ServeHTTP(response, httptest.NewRequestWithContext(ctx, "POST", "/v1/"+e.route, strings.NewReader(body)))
		cancel()
		if response.Code != e.status || !strings.Contains(response.Body.String(), e.text) || time.Since(began) != e.takes {
			t.Errorf("want %+v, got status %d after %s: %.300s", e, response.Code, time.Since(began), response.Body)
		}
	}
	if streams, plain := s.Active(); streams != 0 || plain != 0 {
		t.Errorf("%d streams and %d other requests still count as open", streams, plain)
	}
}

func TestDifficultModels_BehaveLikeRealOnes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, _ := New(Config{})
		expectExchanges(t, s, []exchange{
			{EmbeddingModel, "embeddings", "", 200, "", 0},
			{EmbeddingModel, chatRoute, "", 403, "not allowed to sample", 0},
			{ResponsesModel, "responses", "", 200, "", 0},
			{ResponsesModel, chatRoute, "", 404, "v1/responses", 0},
			{ResponsesModel, "embeddings", "", 403, "", 0},
			{NoTemperatureModel, chatRoute, "", 200, "", 0},
			{NoTemperatureModel, chatRoute, `,"temperature":0`, 400, `"param":"temperature"`, 0},
			{NoTemperatureModel, "messages", `,"temperature":0,"max_tokens":9`, 400, "deprecated", 0},
			{OldLimitModel, chatRoute, `,"max_tokens":9`, 200, "", 0},
			{OldLimitModel, chatRoute, `,"max_completion_tokens":9`, 422, "extra_forbidden", 0},
			{NewLimitModel, chatRoute, `,"max_completion_tokens":9`, 200, "", 0},
			{NewLimitModel, chatRoute, `,"max_tokens":9`, 400, `"param":"max_tokens"`, 0},
			{ThinkingModel, chatRoute, `,"max_tokens":16`, 400, "limit was reached", 0},
			{ThinkingModel, chatRoute, "", 200, "", time.Minute},
			{ChangingModel, chatRoute, "", 200, "sim-changing-2026-01-01", 0},
			{HangingModel, chatRoute, "", 0, "", time.Hour},
			{ChangingModel, chatRoute, "", 200, "sim-changing-2026-01-13", 0},
			{HostedModel, chatRoute, "", 200, HostedSnapshot, 0},
			{"sim-hosted-2026-04-01", chatRoute, "", 200, "sim-hosted-2026-04-01", 0},
			{"sim-changing-2026-01-01", chatRoute, "", 200, "sim-changing-2026-01-01", 0},
		})
	})
}

func TestTrouble_LastsUntilTheRecovery(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, _ := New(Config{})
		s.SetVersion("big", "big-1")
		s.Fail("big", NoCapacity)
		expectExchanges(t, s, []exchange{
			{"big", "responses", "", 429, "no_capacity", 0},
			{"big-1", chatRoute, "", 429, "no_capacity", 0},
			{"small", chatRoute, "", 200, "", 0},
		})
		s.Fail(AllModels, Overloaded)
		expectExchanges(t, s, []exchange{{"small", "embeddings", "", 503, "server_error", 0}})
		s.Hang("big")
		time.AfterFunc(time.Minute, func() { s.Recover(AllModels) })
		expectExchanges(t, s, []exchange{
			{"big", chatRoute, "", 200, `"big-1"`, time.Minute},
			{"small", "embeddings", "", 200, "", 0},
		})
	})
}
