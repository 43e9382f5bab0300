package admin_test

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/partstore/partstore/node/admin"
)

// This example creates a user, a bucket and an access key for an application.
func Example() {
	ctx := context.Background()
	client, err := admin.NewClient("http://127.0.0.1:7073", os.Getenv("PARTSTORE_ADMIN_TOKEN"))
	if err != nil {
		log.Fatal(err)
	}
	user, err := client.AddUser(ctx, admin.UserRequest{Name: "gallery"})
	if err != nil {
		log.Fatal(err)
	}
	if err := client.CreateBucket(ctx, admin.NewBucket{Name: "gallery", Owner: user.ID, Versioning: true}); err != nil {
		log.Fatal(err)
	}
	key, err := client.AddKey(ctx, admin.KeyRequest{User: user.ID})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(key.ID, key.Secret) // the secret is returned only once
}

// This example checks for each node whether it is safe to stop.
func ExampleClient_JudgeStop() {
	ctx := context.Background()
	client, err := admin.NewClient("http://127.0.0.1:7073", os.Getenv("PARTSTORE_ADMIN_TOKEN"))
	if err != nil {
		log.Fatal(err)
	}
	list, err := client.Nodes(ctx)
	if err != nil {
		log.Fatal(err)
	}
	for _, n := range list.Nodes {
		verdict, err := client.JudgeStop(ctx, []admin.NodeID{n.ID})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(n.Name, "is safe to stop:", len(verdict.Problems) == 0, verdict.Problems)
	}
}
