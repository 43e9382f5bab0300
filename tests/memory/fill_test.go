package memory

import (
	"fmt"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// call sends a request that is not measured.
func (s *store) call(api string, status int, method, target, body string, header ...string) {
	s.prepare(&row{api: api, name: method + " " + target, status: status, method: method, target: target, body: body, header: header})()
}

// create makes what the rows need at every size.
func (s *store) create() {
	for _, bucket := range []string{"filled", "scratch", "largest", "destination"} {
		s.call("admin", 204, "POST", "/v1/buckets/create", `{"name":"`+bucket+`","versioning":true}`)
	}
	s.call("admin", 204, "POST", "/v1/buckets/create", `{"name":"locked","versioning":true,"object_lock":true}`)
	s.call("admin", 204, "POST", "/v1/buckets/create", `{"name":"ordinary"}`)
	s.call("admin", 200, "POST", "/v1/targets", `{"name":"hook","type":"webhook","url":"${site}"}`)
	s.call("admin", 200, "POST", "/v1/targets",
		`{"name":"copy","type":"s3","url":"${s3}","bucket":"destination","access_key_id":"${key}","secret":"${secret}"}`)
	s.call("admin", 204, "POST", "/v1/user-groups", `{"name":"everybody"}`)
	s.call("admin", 200, "POST", "/v1/provider", `{"name":"idp","issuer":"${site}","audiences":["a"],"allow_http":true}`)
	s.call("admin", 200, "POST", "/v1/bucket/website", `{"bucket":"filled","index":"index.html"}`)
	s.call("s3", 200, "PUT", "/filled/index.html", "page")
	s.call("s3", 204, "PUT", "/ordinary?policy",
		`{"Statement":{"Effect":"Allow","Principal":"*","Action":"s3:PutObject","Resource":"arn:aws:s3:::ordinary/posted"}}`)
	s.setRules("largest")
	s.call("admin", 200, "POST", "/v1/kms/keys", `{"name":"default"}`)
	s.call("admin", 200, "POST", "/v1/provision", `{"document":"buckets: {encrypted: {encryption: {kms_key: default}}}"}`)
	s.prepare(&row{api: "s3", status: 200, method: "POST", target: "/filled/parts?uploads", keep: []string{"parts", "<UploadId>(.*?)<"}})()
	s.prepare(&row{
		api: "console", status: 200, method: "POST", target: "/api/session", body: `{"access_key":"${key}","secret_key":"${secret}"}`,
		keep: []string{"session", `"token":"(.*?)"`},
	})()
}

// setRules gives a bucket the largest settings.
func (s *store) setRules(bucket string) {
	for _, setting := range []string{"lifecycle", "replication", "notification", "cors"} {
		s.call("s3", 200, "PUT", "/"+bucket+"?"+setting, "${"+setting+"}")
	}
}

// fill grows every table to the given size.
func (s *store) fill(size int) {
	if s.size == 0 {
		s.create()
	}
	if s.T.Failed() {
		s.T.FailNow()
	}
	var g errgroup.Group
	g.SetLimit(32)
	g.Go(func() error {
		for i := s.size; i < size && !s.T.Failed(); i++ {
			s.call("qingstor", 200, "POST", fmt.Sprint("/ordinary/appended?append&position=", i), "a")
		}
		return nil
	})
	for i := s.size; i < size && !s.T.Failed(); i++ {
		g.Go(func() error {
			s.addRow(i)
			return nil
		})
	}
	s.Must(g.Wait())
	if s.size = size; s.T.Failed() {
		s.T.FailNow()
	}
	s.vars["filled"] = time.Now().Add(-2 * time.Second).UTC().Format(time.RFC3339) // the cluster's clock may lag
}

// addRow adds one row to each table. Some of them are as large as they can be.
func (s *store) addRow(i int) {
	name := fmt.Sprintf("n%04d-%s", i, strings.Repeat("x", 50))
	call := func(api string, status int, method, target, body string, header ...string) {
		s.call(api, status, method, strings.ReplaceAll(target, "#", name), strings.ReplaceAll(body, "#", name), header...)
	}
	described := []string{"X-Amz-Meta-A", "${metadata}", "X-Amz-Tagging", "${tags}"}
	call("s3", 200, "PUT", "/filled/objects/#"+s.vars["long"][:900], "", described...)
	call("s3", 200, "PUT", "/filled/versions", "", described...)
	call("s3", 200, "POST", "/filled/uploads/#"+s.vars["long"][:900]+"?uploads", "", described...)
	call("s3", 200, "PUT", fmt.Sprint("/filled/parts?uploadId=${parts}&partNumber=", i+1), "a")

	policy, scope := `{"Statement":{"Effect":"Allow","Action":"s3:GetObject","Resource":"arn:aws:s3:::#/*"}}`, ""
	if i%20 == 0 {
		policy = s.vars["policy"]
		scope = fmt.Sprintf(`,"scope":%s`, policy)
	}
	call("admin", 200, "POST", "/v1/policy", fmt.Sprintf(`{"name":"#","document":%s}`, policy))
	call("admin", 204, "POST", "/v1/user-groups", `{"name":"#","policies":["#"]}`)
	call("admin", 200, "POST", "/v1/users/create", `{"name":"#","restricted":true,"policies":["#","readonly"],"groups":["#","everybody"]}`)
	call("admin", 200, "POST", "/v1/keys/create", `{"user":"usr-#","id":"#","secret":"#","description":"`+s.vars["long"][:256]+`"`+scope+`}`)
	call("admin", 204, "POST", "/v1/buckets/create", `{"name":"#","versioning":true}`)
	call("s3", 200, "PUT", "/#/object", "")
	if i%4 == 0 {
		call("admin", 200, "POST", "/v1/quota?bucket=#&bytes=1000000", "")
		call("admin", 200, "POST", "/v1/targets", `{"name":"#","type":"webhook","url":"${site}/${long}"}`)
		call("admin", 200, "POST", "/v1/bucket/notification", `{"bucket":"#","rule":{"target":"#","events":["s3:ObjectRemoved:*"]}}`)
		call("admin", 200, "POST", "/v1/kms/keys", `{"name":"#"}`)
		call("admin", 200, "POST", "/v1/role", `{"name":"r#","provider":"idp","trust":[{"sub":"${long}"}],"policies":["#"]}`)
	}
	if i%20 == 1 {
		call("s3", 204, "PUT", "/#?policy", strings.ReplaceAll(s.vars["bucketPolicy"], "BUCKET", name))
	}
	if i%400 == 399 {
		s.setRules(name)
	}
}
