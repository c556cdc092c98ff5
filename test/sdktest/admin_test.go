//go:build gosdk

package sdktest

import (
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/anthropics/anthropic-sdk-go/v2"
	anthropicoption "github.com/anthropics/anthropic-sdk-go/v2/option"
	"github.com/openai/openai-go/v4"
	"github.com/openai/openai-go/v4/option"

	"andon/internal/sim"
)

func TestAdminRoutes_OpenAI(t *testing.T) {
	t.Parallel()
	sdk := openai.NewClient(option.WithBaseURL(provider(t).URL()+"/v1"), option.WithUnsafeAllowHTTP(), option.WithAPIKey(sim.KeyPrefix+"key_01"),
		option.WithAdminAPIKey("admin"), option.WithProject("proj_01"), option.WithHTTPClient(client(t)), option.WithMaxRetries(0))
	chat := openai.ChatCompletionNewParams{Model: "gpt-x", Messages: []openai.ChatCompletionMessageParamUnion{openai.UserMessage("sim: tokens=9")}}
	_, err := sdk.Chat.Completions.New(t.Context(), chat)
	ok(t, err)

	query := openai.AdminOrganizationUsageCompletionsParams{StartTime: time.Now().Add(-5 * time.Minute).Unix(), BucketWidth: "1m",
		GroupBy: []string{"api_key_id", "model"}, Limit: openai.Int(2), Batch: openai.Bool(false)}
	var tokens int64
	for hasMore := true; hasMore; {
		page, err := sdk.Admin.Organization.Usage.Completions(t.Context(), query)
		ok(t, err)
		for _, bucket := range page.Data {
			for _, row := range bucket.Results {
				if row.APIKeyID == "key_01" && row.Model == "gpt-x" {
					tokens += row.OutputTokens
				}
			}
		}
		hasMore = page.HasMore
		query.Page = openai.String(page.NextPage)
	}
	if tokens != 9 {
		t.Errorf("the report has %d output tokens, want 9", tokens)
	}

	permissions := sdk.Admin.Organization.Projects.ModelPermissions
	deny := openai.AdminOrganizationProjectModelPermissionUpdateParams{Mode: "deny_list", ModelIDs: []string{"gpt-x"}}
	_, err = permissions.Update(t.Context(), "proj_01", deny)
	ok(t, err)
	_, err = sdk.Chat.Completions.New(t.Context(), chat)
	if refusal, is := errors.AsType[*openai.Error](err); !is || refusal.StatusCode != http.StatusForbidden {
		t.Errorf("a denied model gives %v", err)
	}
	deleted, err := permissions.Delete(t.Context(), "proj_01")
	ok(t, err)
	_, err = sdk.Chat.Completions.New(t.Context(), chat)
	if err != nil || !deleted.Deleted {
		t.Errorf("after the permissions were deleted: %v, %v", deleted, err)
	}
}

func TestAdminRoutes_Anthropic(t *testing.T) {
	t.Parallel()
	admin := anthropic.NewClient(anthropicoption.WithBaseURL(provider(t).URL()), anthropicoption.WithAPIKey("admin"),
		anthropicoption.WithHTTPClient(client(t)), anthropicoption.WithMaxRetries(0))
	generate := func() error {
		message := anthropic.MessageNewParams{Model: "claude-x", MaxTokens: 50,
			Messages: []anthropic.MessageParam{anthropic.NewUserMessage(anthropic.NewTextBlock("sim: tokens=9"))}}
		_, err := admin.Messages.New(t.Context(), message, anthropicoption.WithAPIKey(sim.KeyPrefix+"apikey_02"))
		return err
	}
	ok(t, generate())

	// The SDK has no method for the usage report, so its generic request reads it.
	var report struct {
		Data []struct {
			Results []struct {
				Key    string `json:"api_key_id"`
				Tokens int64  `json:"output_tokens"`
			} `json:"results"`
		} `json:"data"`
	}
	start := time.Now().Add(-5 * time.Minute).UTC().Format(time.RFC3339)
	ok(t, admin.Get(t.Context(), "v1/organizations/usage_report/messages?bucket_width=1m&group_by[]=api_key_id&starting_at="+start, nil, &report))
	tokens := map[string]int64{}
	for _, bucket := range report.Data {
		for _, row := range bucket.Results {
			tokens[row.Key] += row.Tokens
		}
	}
	if tokens["apikey_02"] != 9 {
		t.Errorf("the report has %v, want 9 output tokens of apikey_02", tokens)
	}

	key, err := admin.Organization.APIKeys.Update(t.Context(), "apikey_02", anthropic.OrganizationAPIKeyUpdateParams{Status: "inactive"})
	ok(t, err)
	err = generate()
	if refusal, is := errors.AsType[*anthropic.Error](err); !is || refusal.StatusCode != http.StatusUnauthorized || key.Status != "inactive" {
		t.Errorf("the key is %s, and a request gives %v", key.Status, err)
	}
	_, err = admin.Organization.APIKeys.Update(t.Context(), "apikey_02", anthropic.OrganizationAPIKeyUpdateParams{Status: "active"})
	ok(t, err)
	ok(t, generate())
}
