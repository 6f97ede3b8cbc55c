// Builds the native module with cargo, and puts it into dist/. CARGO_PROFILE=dev builds it without optimisation.
import { execFileSync } from "node:child_process";
import { copyFileSync, mkdirSync, rmSync } from "node:fs";

const profile = process.env.CARGO_PROFILE ?? "release";
const command = ["build", "--locked", "--profile", profile, "--message-format", "json-render-diagnostics"];
const stdio = ["ignore", "pipe", "inherit"];
const options = { cwd: import.meta.dirname, encoding: "utf8", maxBuffer: 1 << 28, stdio };
const reports = execFileSync("cargo", command, options).trim().split("\n").map((line) => JSON.parse(line));
const built = reports.find((report) => report.target?.name === "tidings_node").filenames[0];

const dist = new URL("dist/", import.meta.url);
rmSync(dist, { recursive: true, force: true });
mkdirSync(dist);
copyFileSync(built, new URL(`tidings.${process.platform}-${process.arch}.node`, dist));
