// SPDX-License-Identifier: Apache-2.0
// These turn figures into text. A figure that is not known is shown as a dash, never as zero.

const SHOWN_CHARACTERS = { row: 120, header: 1000, body: 65536 };

const known = format => value => (Number.isFinite(value) ? format(value) : "–");
const numeral = options => known(new Intl.NumberFormat("en", options).format);
const count = numeral({ maximumFractionDigits: 0 });
const decimal = numeral({ maximumFractionDigits: 1 });
const compact = numeral({ notation: "compact", maximumFractionDigits: 1 });
const percent = numeral({ style: "percent", maximumFractionDigits: 1 });
const clock = new Intl.DateTimeFormat("en-GB", { timeStyle: "medium" }).format;
const moment = known(new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "medium" }).format);
const plural = (number, noun) => `${count(number)} ${noun}${number === 1 ? "" : "s"}`;
const sentence = text => text[0].toUpperCase() + text.slice(1).replace(/\.?$/, ".");
const sum = (items, read) => items.reduce((total, item) => total + read(item), 0);
const excerpt = (text, most) => (text.length > most ? `${text.slice(0, most).toWellFormed()}…` : text);
const decodeBase64 = base64 => Uint8Array.from(atob(base64), byte => byte.charCodeAt(0));
const hex = byte => byte.charCodeAt(0).toString(16).padStart(2, "0");

const bytes = known(value => {
  const power = Math.min(4, Math.floor(Math.log2(value || 1) / 10));
  return `${Number((value / 1024 ** power).toFixed(1))} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
});

const duration = known(milliseconds => {
  const [seconds, minutes, hours, days] = [1e3, 6e4, 36e5, 864e5].map(unit => Math.floor(milliseconds / unit));
  if (days) return `${days} d ${hours % 24} h`;
  if (hours) return `${hours} h ${minutes % 60} min`;
  if (minutes) return `${minutes} min ${seconds % 60} s`;
  return seconds ? `${seconds} s` : `${milliseconds} ms`;
});

/** Takes a text, or the `{ base64 }` of bytes that are none, which it escapes as redis-cli does. */
function byteText(value) {
  if (value.base64) return atob(value.base64).replace(/[^ -~]|\\/g, byte => `\\x${hex(byte)}`);
  // Without quotes, there would be nothing to see or to click.
  return value.trim() ? value : `"${value}"`;
}

/** Spells out the characters with which one name could pose as another or reverse the text around it. */
const visible = text =>
  text.replace(/[\p{Cc}\p{Bidi_Control}\u200b\ufeff]/gu, found => `\\u{${found.codePointAt(0).toString(16)}}`);
