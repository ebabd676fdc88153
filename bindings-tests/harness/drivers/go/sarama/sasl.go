package main

import (
	"github.com/IBM/sarama"
	"github.com/xdg-go/scram"

	"ottla.test/drivers/driver"
)

// sarama has no SCRAM of its own. Its examples use this library.
type conversation struct{ *scram.ClientConversation }

func (c *conversation) Begin(user, password, actsFor string) error {
	hashes := map[string]scram.HashGeneratorFcn{"SCRAM-SHA-256": scram.SHA256, "SCRAM-SHA-512": scram.SHA512}
	client, err := hashes[driver.Mechanism].NewClient(user, password, actsFor)
	if err == nil {
		c.ClientConversation = client.NewConversation()
	}
	return err
}

type tokens struct{}

func (tokens) Token() (*sarama.AccessToken, error) {
	return &sarama.AccessToken{Token: driver.Secret}, nil
}

func addSasl(config *sarama.Config) {
	if driver.Mechanism == "" {
		return
	}
	config.Net.TLS.Enable, config.Net.TLS.Config = true, driver.TLS()
	sasl := &config.Net.SASL
	sasl.Enable, sasl.Mechanism = true, sarama.SASLMechanism(driver.Mechanism)
	sasl.User, sasl.Password, sasl.TokenProvider = driver.User, driver.Secret, tokens{}
	sasl.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &conversation{} }
}
