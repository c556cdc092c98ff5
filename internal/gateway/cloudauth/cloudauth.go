// Package cloudauth authorizes requests to providers with the credentials of AWS, Google Cloud and Azure. The clouds'
// own libraries find the credentials. Only package app imports this one, so that the gateway compiles without them.
//
// It guarantees the following:
//
//   - Credentials are fetched in the background, and again five minutes before they expire. A request waits only
//     while there are no valid ones.
//   - Expired credentials are never sent. If a refresh fails, the previous ones stay in use until they expire.
//   - Requests cannot cause more than one fetch in five seconds, whatever the provider answers.
//   - Nothing looks for credentials unless an upstream has the setting auth.
package cloudauth

import (
	"log/slog"

	"andon/internal/gateway/settings"
	"andon/internal/gateway/upstream"
)

// Set has the credentials of each upstream with the setting auth, by the upstream's name.
type Set map[string]upstream.Credentials

// Open starts to fetch the credentials of the upstreams, and does not wait for them. If before has credentials with
// the same settings, the new set shares them and has them refreshed. before may be nil.
func Open(upstreams []settings.Upstream, before Set, log *slog.Logger) Set {
	set := Set{}
	for _, u := range upstreams {
		if u.Auth.Type == "" {
			continue
		}
		if u.Auth.Type == settings.AuthAWS {
			u.Auth.Region = u.AWSRegion()
			u.Auth.Service = u.AWSService()
		}
		c, _ := before[u.Name].(*cache)
		if c != nil && c.auth == u.Auth {
			c.requestRefresh()
		} else {
			c = startCache(newCloud(u.Auth), log.With("upstream", u.Name))
			c.auth = u.Auth
		}
		set[u.Name] = c
	}
	return set
}

func newCloud(auth settings.Auth) cloud {
	switch auth.Type {
	case settings.AuthAWS:
		return &awsCloud{auth: auth}
	case settings.AuthGoogle:
		return tokenCloud{auth, fetchGoogleToken}
	}
	return tokenCloud{auth, fetchAzureToken}
}

// Close stops refreshing the credentials, except for those that the set shares with kept, which may be nil. Running
// requests can use them until they expire.
func (s Set) Close(kept Set) {
	for name, c := range s {
		if kept[name] != c {
			c.(*cache).stop()
		}
	}
}
