import httpx
import tidings
import tidings.httpx

with tidings.Member() as member, httpx.Client(transport=tidings.httpx.Transport(member)) as client:
    member.discover("payments")
    print(client.get("http://payments/orders").json())
