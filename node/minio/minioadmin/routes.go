package minioadmin

import (
	"context"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// bodies is a set of the bodies of an exchange.
type bodies uint8

const (
	requestBody bodies = 1 << iota
	responseBody
)

type route struct {
	serve      func(*call, context.Context) (result any, err error)
	needs      policy.AdminActions // any of them
	self       bool                // admin:ManageOwnKeys is enough if accessKey names the user who signed with its password
	parameters string              // of the query; NAME... may be repeated
	encrypted  bodies
	loads      metadata.Tables // that it loads whole
	noContent  bool            // the status of a success is 204
	event      string          // the kind of event that a change records
	what       string          // names a change in the audit record
}

// routes returns the routes by method and path.
func routes() map[string]route {
	const (
		access  = policy.ManageAccess
		ownKeys = policy.ManageAccess | policy.ManageOwnKeys // the handler must call mayManage
		both    = requestBody | responseBody

		user, key, settings = metadata.EventUser, metadata.EventKey, metadata.EventSettings

		users, keys, items, buckets = metadata.AllUsers, metadata.AllKeys, metadata.AllItems, metadata.AllBuckets
	)
	return map[string]route{
		"PUT add-user":        {serve: (*call).addUser, needs: access, self: true, parameters: "accessKey", encrypted: requestBody, event: user, what: "put user"},
		"GET user-info":       {serve: (*call).userInfo, needs: access, self: true, parameters: "accessKey"},
		"GET list-users":      {serve: (*call).listUsers, needs: access, encrypted: responseBody, loads: users | keys},
		"PUT set-user-status": {serve: (*call).setUserStatus, needs: access, parameters: "accessKey status", event: user, what: "set user"},
		"DELETE remove-user": {
			serve: (*call).removeUser, needs: access,
			parameters: "accessKey", event: user, what: "delete user", loads: users | items | metadata.AllSettings,
		},

		"PUT update-group-members": {serve: (*call).updateGroup, needs: access, event: user, what: "update group"},
		"GET group":                {serve: (*call).groupInfo, needs: access, parameters: "group", loads: users},
		"GET groups":               {serve: (*call).listGroups, needs: access, loads: items},
		"PUT set-group-status":     {serve: (*call).setGroupStatus, needs: access, parameters: "group status", event: user, what: "set group"},

		"PUT add-canned-policy":       {serve: (*call).addPolicy, needs: access, parameters: "name", event: user, what: "put policy"},
		"GET info-canned-policy":      {serve: (*call).policyInfo, needs: access, parameters: "name v", loads: users | items},
		"GET list-canned-policies":    {serve: (*call).listPolicies, needs: access, loads: items},
		"DELETE remove-canned-policy": {serve: (*call).removePolicy, needs: access, parameters: "name", event: user, what: "delete policy"},

		"POST idp/builtin/policy/attach": {serve: (*call).attach, needs: access, encrypted: both, event: user, what: "attach policy"},
		"POST idp/builtin/policy/detach": {serve: (*call).detach, needs: access, encrypted: both, event: user, what: "detach policy"},
		"PUT set-user-or-group-policy": {
			serve: (*call).setPolicies, needs: access, parameters: "policyName userOrGroup isGroup", event: user, what: "set policies",
		},
		"GET idp/builtin/policy-entities": {
			serve: (*call).policyEntities, needs: access,
			parameters: "user... group... policy...", encrypted: responseBody, loads: users | items,
		},

		"PUT add-service-account":       {serve: (*call).addKey, needs: ownKeys, encrypted: both, event: key, what: "create key"},
		"POST update-service-account":   {serve: (*call).updateKey, needs: ownKeys, parameters: "accessKey", encrypted: requestBody, noContent: true, event: key, what: "set key"},
		"DELETE delete-service-account": {serve: (*call).deleteKey, needs: ownKeys, parameters: "accessKey", noContent: true, event: key, what: "delete key"},
		"GET info-service-account":      {serve: (*call).keyInfo, needs: ownKeys, parameters: "accessKey", encrypted: responseBody},
		"GET info-access-key":           {serve: (*call).keyInfo, needs: ownKeys, parameters: "accessKey", encrypted: responseBody},
		"GET list-service-accounts":     {serve: (*call).listKeys, needs: ownKeys, parameters: "user", encrypted: responseBody},
		"GET list-access-keys-bulk": {
			serve: (*call).listKeysOfUsers, needs: ownKeys,
			parameters: "users... all listType", encrypted: responseBody, loads: users | keys,
		},

		"PUT set-bucket-quota": {serve: (*call).setQuota, needs: access, parameters: "bucket", event: settings, what: "set quota"},
		"GET get-bucket-quota": {serve: (*call).quota, needs: access | policy.ViewCluster, parameters: "bucket"},
		"GET info":             {serve: (*call).info, needs: policy.ViewCluster, parameters: "metrics", loads: buckets},
	}
}
