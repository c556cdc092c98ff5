package channel

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"andon/internal/domain/execution/delivery/egress"
	"andon/internal/lib/netproxy"
	"andon/internal/lib/syncx"
)

// OAuth says how to get access tokens for a mail server.
type OAuth struct {
	TokenURL     string
	ClientID     string
	ClientSecret string
	RefreshToken string // "": the client credentials grant
	Scope        string // for that grant, separated by spaces
}

const exchangeScope = "https://outlook.office365.com/.default"

// tokenCache keeps an access token until it expires or the mail server refuses it. It is safe for concurrent use.
type tokenCache struct {
	client *http.Client

	mu       syncx.LongMutex
	settings OAuth // with the newest refresh token, since an endpoint can replace it
	token    *oauth2.Token
}

// newTokenCache checks the OAuth settings for the mail server with the given host name.
func newTokenCache(s *SMTP, host string) (*tokenCache, error) {
	o := s.OAuth
	switch u, err := url.Parse(o.TokenURL); {
	case err != nil || !netproxy.IsSecure(u):
		return nil, &SettingError{"oauth.token_url", "the token endpoint must be an https URL, such as https://oauth2.googleapis.com/token"}
	case o.ClientID == "":
		return nil, &SettingError{"oauth.client_id", "enter the client ID of the OAuth application that you registered for Andon"}
	case o.ClientSecret == "" && o.RefreshToken == "":
		return nil, &SettingError{"oauth.client_secret", "enter the client secret of the OAuth application that you registered for Andon"}
	case s.Password != "":
		return nil, &SettingError{"password", "remove the password, because oauth replaces it"}
	}
	if strings.HasSuffix(host, ".office365.com") || strings.HasSuffix(host, ".outlook.com") {
		o.Scope = cmp.Or(o.Scope, exchangeScope)
	}
	return &tokenCache{client: egress.Policy{Configured: true, Network: s.Network}.Client(Timeout), settings: o}, nil
}

// get returns a valid access token. Its errors are temporary, so that mail is kept until the settings work.
func (c *tokenCache) get(ctx context.Context) (string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.token.Valid() {
		return c.token.AccessToken, nil
	}
	defer c.client.CloseIdleConnections()
	token, err := c.fetch(context.WithValue(ctx, oauth2.HTTPClient, c.client))
	if refused, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		return "", c.refusal(refused)
	}
	if err != nil {
		return "", fmt.Errorf("cannot get an access token for the mail server: %w", err)
	}
	if c.token = token; c.settings.RefreshToken != "" {
		c.settings.RefreshToken = cmp.Or(token.RefreshToken, c.settings.RefreshToken)
	}
	return token.AccessToken, nil
}

func (c *tokenCache) fetch(ctx context.Context) (*oauth2.Token, error) {
	o := &c.settings
	if o.RefreshToken != "" {
		config := oauth2.Config{ClientID: o.ClientID, ClientSecret: o.ClientSecret, Endpoint: oauth2.Endpoint{TokenURL: o.TokenURL}}
		return config.TokenSource(ctx, &oauth2.Token{RefreshToken: o.RefreshToken}).Token()
	}
	config := clientcredentials.Config{ClientID: o.ClientID, ClientSecret: o.ClientSecret, TokenURL: o.TokenURL, Scopes: strings.Fields(o.Scope)}
	return config.Token(ctx)
}

func (c *tokenCache) refusal(e *oauth2.RetrieveError) *Failure {
	text := string(e.Body)
	if e.ErrorCode != "" {
		text = e.ErrorCode + " " + e.ErrorDescription
	}
	o := &c.settings
	hidden := []string{o.ClientSecret, o.RefreshToken, url.QueryEscape(o.ClientSecret), url.QueryEscape(o.RefreshToken)}
	return &Failure{Cause: fmt.Sprintf("the OAuth token endpoint for the mail server returned status %d", e.Response.StatusCode), Reply: Excerpt(text, hidden)}
}

func (c *tokenCache) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.token = nil
}
