package node_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// This example runs a node inside the program, waits until it is ready, and stops it gracefully.
func Example() {
	dir, err := os.MkdirTemp("", "partstore")
	if err != nil {
		log.Panic(err)
	}
	defer os.RemoveAll(dir)

	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()
	const freePort = "127.0.0.1:0"
	cfg := node.Config{
		DataDir:         dir,
		Temporary:       true, // omit this if you keep DataDir
		Buckets:         []string{"photos"},
		AccessKeyID:     "EXAMPLEACCESSKEY",
		SecretAccessKey: "replace-this-secret-key",
		AdminToken:      "replace-this-admin-token",
		S3Listen:        freePort,
		ClientListen:    freePort,
		PeerListen:      freePort,
		GossipListen:    freePort,
		AdminListen:     freePort,
		ConsoleListen:   "off",
	}
	n, err := node.Open(ctx, cfg)
	if err != nil {
		log.Panic(err)
	}
	defer n.Close()

	stopped := make(chan error, 1)
	go func() { stopped <- n.Run(ctx) }()
	for n.Ready(ctx) != nil {
		select {
		case err := <-stopped:
			log.Panicf("the node stopped before it was ready: %v", err)
		case <-time.After(50 * time.Millisecond):
		}
	}

	// S3 clients can now connect to n.Addrs().S3.
	client, err := admin.NewClient("http://"+n.Addrs().Admin, cfg.AdminToken)
	if err != nil {
		log.Panic(err)
	}
	list, err := client.Buckets(ctx)
	if err != nil {
		log.Panic(err)
	}
	for _, bucket := range list.Buckets {
		fmt.Println(bucket.Name)
	}

	stop()
	if err := <-stopped; err != nil {
		log.Panic(err)
	}
	// Output: photos
}

// This example checks the settings of one of six nodes that bootstrap a cluster together.
func ExampleConfig_Validate() {
	cfg := node.Config{
		DataDir:         "/var/lib/partstore",
		Seeds:           []string{"node1:7072", "node2:7072"},
		BootstrapExpect: 6,
		Scheme:          node.Scheme{Data: 4, Parity: 2},
		AccessKeyID:     os.Getenv("PARTSTORE_ACCESS_KEY_ID"),
		SecretAccessKey: os.Getenv("PARTSTORE_SECRET_ACCESS_KEY"),
		ClusterSecret:   os.Getenv("PARTSTORE_CLUSTER_SECRET"),
		Vault:           node.VaultConfig{Address: "https://vault.example.com:8200", TokenFile: "/run/secrets/vault"},
	}
	if err := cfg.WithDefaults().Validate(); err != nil {
		log.Fatal(err)
	}
}
