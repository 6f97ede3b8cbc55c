package tidings.spring;

import java.io.IOException;
import java.net.http.HttpResponse;
import java.util.List;

/** Follows the names of all services. */
final class NamesWatch extends Watch<String> {
    /** `scope` is a part of a query string. */
    NamesWatch(MemberClient member, String scope, Runnable onChange) {
        super(member, "/v2/services?" + scope, "the list of services", onChange);
    }

    @Override
    List<String> read(HttpResponse<String> response) throws IOException {
        List<?> rows = (List<?>) MemberClient.json(response).get("services");
        return rows.stream().map(row -> (String) MemberClient.field(row, "service")).toList();
    }

    @Override
    boolean lacksService(HttpResponse<String> response, List<String> last) throws IOException {
        return !read(response).containsAll(last);
    }
}
