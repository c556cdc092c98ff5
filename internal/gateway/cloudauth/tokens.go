package cloudauth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
	"github.com/go-json-experiment/json"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"

	"andon/internal/gateway/settings"
	"andon/internal/gateway/upstream"
)

const (
	googleScope = "https://www.googleapis.com/auth/cloud-platform"
	azureScope  = "https://cognitiveservices.azure.com/.default"
)

// tokenCloud sends an access token as a bearer token.
type tokenCloud struct {
	auth       settings.Auth
	fetchToken func(context.Context, settings.Auth) (token string, expires time.Time, err error)
}

func (t tokenCloud) fetch(ctx context.Context) (*credential, error) {
	token, expires, err := t.fetchToken(ctx, t.auth)
	if err != nil {
		return nil, err
	}
	if token == "" {
		return nil, errors.New("the cloud's token service returned no access token")
	}
	bearer := "Bearer " + token
	return &credential{expires, func(req *upstream.Outbound) { req.AddHeader("Authorization", bearer) }}, nil
}

func (tokenCloud) diagnose(_ *upstream.Outbound, resp *http.Response) remedy {
	if resp.StatusCode == http.StatusUnauthorized {
		return fetchAgain
	}
	return noRemedy // The token is valid, but lacks a permission.
}

func fetchGoogleToken(ctx context.Context, auth settings.Auth) (string, time.Time, error) {
	ctx = context.WithValue(ctx, oauth2.HTTPClient, &http.Client{Timeout: fetchTimeout}) // For a service account, the library ignores the deadline.
	found, err := findGoogleCredentials(ctx, auth.CredentialsFile)
	if err != nil {
		return "", time.Time{}, fmt.Errorf("cannot find Google credentials: %w", err)
	}
	token, err := found.TokenSource.Token()
	if err != nil {
		return "", time.Time{}, fmt.Errorf("cannot get a Google access token: %w", err)
	}
	return token.AccessToken, token.Expiry, nil
}

func findGoogleCredentials(ctx context.Context, file string) (*google.Credentials, error) {
	if file == "" {
		return google.FindDefaultCredentials(ctx, googleScope)
	}
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var declared struct {
		Type google.CredentialsType `json:"type"` // Every type is accepted, because the operator has chosen the file.
	}
	if json.Unmarshal(data, &declared) != nil || declared.Type == "" {
		return nil, fmt.Errorf("%s is not a JSON file with Google credentials", file)
	}
	return google.CredentialsFromJSONWithType(ctx, data, declared.Type, googleScope)
}

func fetchAzureToken(ctx context.Context, auth settings.Auth) (string, time.Time, error) {
	found, err := azidentity.NewDefaultAzureCredential(nil)
	if err != nil {
		return "", time.Time{}, fmt.Errorf("cannot find Azure credentials: %w", err)
	}
	token, err := found.GetToken(ctx, policy.TokenRequestOptions{Scopes: []string{cmp.Or(auth.Scope, azureScope)}})
	if err != nil {
		return "", time.Time{}, fmt.Errorf("cannot get an Azure access token: %w", err)
	}
	return token.Token, token.ExpiresOn, nil
}
