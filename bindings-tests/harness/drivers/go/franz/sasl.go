package main

import (
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"ottla.test/drivers/driver"
)

func saslOptions() []kgo.Opt {
	if driver.Mechanism == "" {
		return nil
	}
	mechanisms := map[string]sasl.Mechanism{
		"SCRAM-SHA-256": scram.Auth{User: driver.User, Pass: driver.Secret}.AsSha256Mechanism(),
		"SCRAM-SHA-512": scram.Auth{User: driver.User, Pass: driver.Secret}.AsSha512Mechanism(),
		"PLAIN":         plain.Auth{User: driver.User, Pass: driver.Secret}.AsMechanism(),
		"OAUTHBEARER":   oauth.Auth{Token: driver.Secret}.AsMechanism(),
	}
	return []kgo.Opt{kgo.DialTLSConfig(driver.TLS()), kgo.SASL(mechanisms[driver.Mechanism])}
}
